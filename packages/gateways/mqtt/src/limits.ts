// The bounds of the MQTT gateway. docs/reference/mqtt.md lists those that a client can reach.

export const clientIdBytesMax = 1_024;
/** The Receive Maximum in CONNACK. */
export const receiveMaximum = 1_024;
/**
 * The most unacknowledged messages to one client, whatever its own Receive Maximum. A stored session lists them in
 * one write.
 */
export const inFlightMax = 4_096;
/** The most bytes that a session stores about its unacknowledged messages. */
export const inFlightBytesMax = 131_072;
/**
 * The most unacknowledged messages to each client of a user whose stored sessions exceed its share of
 * `mqtt.sessions.bytes`.
 */
export const reducedInFlightMax = 1;
export const reducedReceiveMaximum = 100;
/** The Topic Alias Maximum in CONNACK, and the most aliases that the server assigns. */
export const topicAliasesMax = 64;
/** The most bytes of all a connection's topic names that have an alias, in each direction. */
export const aliasBytesMax = 65_536;

/** The most bytes of a session's topic filters, each counted with `subscriptionOverheadBytes`. */
export const subscriptionBytesMax = 1_048_576;
export const subscriptionOverheadBytes = 32;
export const sharedSubscriptionsMax = 100;

/**
 * The extra storage beyond `mqtt.sessions.bytes`, as a fraction of it, that only users with few stored sessions
 * may use.
 */
export const sessionReserveShare = 0.25;
/** The bytes that each session is charged in addition to its stored entry. */
export const sessionOverheadBytes = 1_000;

/** The most CONNECTs that a node works on at once. One that takes longer than `admittedMsMax` no longer counts. */
export const admittedMax = 500;
export const admittedMsMax = 5_000;

/** How long a CONNECT, a SUBSCRIBE or a QoS 2 message waits for the cluster. */
export const requestTimeoutMs = 25_000;
/** How long a new connection may take to send its CONNECT. */
export const connectTimeoutMs = 10_000;

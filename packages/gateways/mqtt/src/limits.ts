// The bounds of the MQTT gateway. docs/reference/mqtt.md lists those that a client can reach.

export const clientIdBytesMax = 1_024;
/** The Receive Maximum in CONNACK. */
export const receiveMaximum = 1_024;
/** Unacknowledged messages to one client, whatever its own Receive Maximum. A stored session lists them in one write. */
export const inFlightMax = 4_096;
/** Of what a session stores about them. */
export const inFlightBytesMax = 131_072;
/** While a user is over its share of the sessions' bytes: messages to each client, and QoS 2 messages from it. */
export const reducedInFlightMax = 1;
export const reducedReceiveMaximum = 100;
/** The Topic Alias Maximum in CONNACK, and the most aliases that the server assigns. */
export const topicAliasesMax = 64;
/** Of all topic names that have an alias, in each direction. */
export const aliasBytesMax = 65_536;

/** Of a session's filters, each counted with `subscriptionOverheadBytes`. */
export const subscriptionBytesMax = 1_048_576;
export const subscriptionOverheadBytes = 32;
export const sharedSubscriptionsMax = 100;

/** Beyond `mqtt.sessions.bytes`, for users who have little of it. */
export const sessionReserveShare = 0.25;
/** Each session counts with this much besides its entry. */
export const sessionOverheadBytes = 1_000;

/** The CONNECTs that a node works on at once. One that takes longer than `admittedMsMax` no longer counts. */
export const admittedMax = 500;
export const admittedMsMax = 5_000;

/** How long a CONNECT, a SUBSCRIBE or a QoS 2 message waits for the cluster. */
export const requestTimeoutMs = 25_000;
/** How long a new connection may take to send its CONNECT. */
export const connectTimeoutMs = 10_000;

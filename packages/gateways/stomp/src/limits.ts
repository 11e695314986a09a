// The limits of the STOMP gateway.
// docs/reference/limits.md lists those that a user can reach.

/** The time limit from the start of a connection until its CONNECT frame is complete. */
export const stompConnectMsMax = 30_000;
/** The most bytes of a frame's command and headers. */
export const stompHeadBytesMax = 65_536;
export const stompHeadersMax = 1_000;
/** The most subscriptions per connection, including its temporary queues. */
export const stompSubscriptionsMax = 10_000;
/** The bytes that a subscription counts against the node's memory for subscriptions, without its id and destination. */
export const stompSubscriptionBytes = 2_048;
/** The most unacknowledged messages of a subscription that has no lower prefetch. */
export const stompPrefetchMax = 65_535;
/**
 * The most bytes that a connection's frames in progress, with their receipts, may take before the connection is
 * paused.
 */
export const stompStepBytesMax = 4_194_304;
/** The most open transactions of a connection. */
export const stompTransactionsMax = 100;
/** The most bytes of frames in the open transactions of a connection. */
export const stompTransactionBytesMax = 16_777_216;
/**
 * The most bytes of frames in all open transactions on a node. Users that hold little of it may go beyond the
 * limit; see `poolReserveShare`.
 */
export const stompNodeTransactionBytesMax = 268_435_456;
/** The shortest heart-beat interval. A client that asks for a shorter one gets this. */
export const stompHeartbeatMsMin = 500;

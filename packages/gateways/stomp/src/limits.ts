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
/** A connection is paused while its unfinished frames, with their receipts, take more than this many bytes. */
export const stompStepBytesMax = 4_194_304;
/** The most open transactions of a connection. */
export const stompTransactionsMax = 100;
/** The most bytes of frames in the open transactions of a connection. */
export const stompTransactionBytesMax = 16_777_216;
/** The most bytes of frames in all open transactions on a node. It has a reserve; see `poolReserveShare`. */
export const stompNodeTransactionBytesMax = 268_435_456;
/** A shorter heart-beat interval is raised to this. */
export const stompHeartbeatMsMin = 500;

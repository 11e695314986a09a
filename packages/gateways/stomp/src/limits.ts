// The limits of the STOMP gateway.
// docs/reference/limits.md lists those that a user can reach.

/** From the start of a connection until its CONNECT frame is complete. */
export const stompConnectMsMax = 30_000;
/** A frame's command and headers. */
export const stompHeadBytesMax = 65_536;
export const stompHeadersMax = 1_000;
/** Per connection, with its temporary queues. */
export const stompSubscriptionsMax = 10_000;
/** What one takes of the node's memory for subscriptions, without its id and destination. */
export const stompSubscriptionBytes = 2_048;
/** Unacknowledged messages of a subscription without a lower prefetch. */
export const stompPrefetchMax = 65_535;
/** A connection is paused while its unfinished frames, with their receipts, take more memory. */
export const stompStepBytesMax = 4_194_304;
/** Open transactions of a connection. */
export const stompTransactionsMax = 100;
/** Frames in the open transactions of a connection. */
export const stompTransactionBytesMax = 16_777_216;
/** The same for a node. It has a reserve; see `poolReserveShare`. */
export const stompNodeTransactionBytesMax = 268_435_456;
/** A shorter heart-beat interval is raised to this. */
export const stompHeartbeatMsMin = 500;

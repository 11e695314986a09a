// The limits of SSE streams and WebSockets.
// docs/reference/limits.md lists those that a user can reach.

/** The unsent bytes at which a streaming connection gets no more events until its client has read some. */
export const streamUnsentBytesMax = 16_384;
/**
 * The limit on the unsent bytes of all streams together. Above it, the connection that has stalled longest is
 * closed.
 */
export const streamsUnsentBytesMax = 67_108_864;
/** How long a stream that has ended gets to send its last frame. */
export const streamCloseMs = 2_000;

/**
 * The limit on the estimated memory of a node's live subject streams (`GET /v1/subjects/stream`) and their
 * filters. Users that hold little of it may go beyond the limit; see `poolReserveShare`.
 */
export const tailsBytesMax = 33_554_432;
/** The unsent bytes from which a live subject stream (`GET /v1/subjects/stream`) skips messages. */
export const tailUnsentBytesMax = 1_048_576;
/**
 * The approximate limit on the bytes per second of a live subject stream (`GET /v1/subjects/stream`) with the
 * parameter `sample`.
 */
export const tailSampleBytesMax = 4_194_304;

/** The largest message from a WebSocket client. */
export const socketMessageBytesMax = 2_097_152;
/** The most subscriptions on one WebSocket. */
export const socketSubscriptionsMax = 100;
/** The number of a WebSocket's produce messages that may await their acks before the socket is no longer read. */
export const socketProducesMax = 1_000;
/**
 * The bytes of a WebSocket's unacknowledged produce messages, or of its unsent responses, from which the socket is
 * no longer read.
 */
export const socketInFlightBytesMax = 4_194_304;
/** How often a WebSocket is pinged. It is closed after two pings without a sign of life. */
export const socketPingMs = 20_000;

// The limits of SSE streams and WebSockets.
// docs/reference/limits.md lists those that a user can reach.

/** A connection gets no more events while this many bytes are unsent. */
export const streamUnsentBytesMax = 16_384;
/**
 * The limit on the unsent bytes of all streams together. Above it, the connection that has stalled longest is
 * closed.
 */
export const streamsUnsentBytesMax = 67_108_864;
/** A stream that has ended gets this long to send its last frame. */
export const streamCloseMs = 2_000;

/**
 * The limit on the estimated memory of a node's subject tails and their filters. It has a reserve; see
 * `poolReserveShare`.
 */
export const tailsBytesMax = 33_554_432;
/** A subject tail skips messages while this many bytes are unsent. */
export const tailUnsentBytesMax = 1_048_576;
/** A subject tail with `sample` gets at most about this many bytes per second. */
export const tailSampleBytesMax = 4_194_304;

/** The largest message from a WebSocket client. */
export const socketMessageBytesMax = 2_097_152;
/** The most subscriptions on one WebSocket. */
export const socketSubscriptionsMax = 100;
/** A WebSocket is not read while this many produce messages await their acks. */
export const socketProducesMax = 1_000;
/** A WebSocket is not read while its unacknowledged produce messages, or its unsent responses, take this many bytes. */
export const socketInFlightBytesMax = 4_194_304;
/** A WebSocket is pinged this often, and closed after two pings without a sign of life. */
export const socketPingMs = 20_000;

// The limits of SSE streams and WebSockets.
// docs/reference/limits.md lists those that a user can reach.

/** A connection gets no more events while this much is unsent. */
export const streamUnsentBytesMax = 16_384;
/** Unsent data of all streams together. Above it, the connection that has stalled longest is closed. */
export const streamsUnsentBytesMax = 67_108_864;
/** A stream that has ended gets this long to send its last frame. */
export const streamCloseMs = 2_000;

/** Estimated memory of a node's subject tails and their filters. It has a reserve; see `poolReserveShare`. */
export const tailsBytesMax = 33_554_432;
/** A subject tail skips messages while this much is unsent. */
export const tailUnsentBytesMax = 1_048_576;
/** A subject tail with `sample` gets at most about this much per second. */
export const tailSampleBytesMax = 4_194_304;

/** One message from a WebSocket client. */
export const socketMessageBytesMax = 2_097_152;
/** Subscriptions on one WebSocket. */
export const socketSubscriptionsMax = 100;
/** A WebSocket is not read while this many produce messages await their acks. */
export const socketProducesMax = 1_000;
/** The same for their size, and for the size of unsent responses. */
export const socketInFlightBytesMax = 4_194_304;
/** A WebSocket is pinged this often, and closed after two pings without a sign of life. */
export const socketPingMs = 20_000;

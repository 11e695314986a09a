// Limits of the connection host. docs/reference/limits.md lists those that a user can reach.

/** The largest incomplete frame that needs no memory from the node's pool. */
export const unpooledFrameBytesMax = 65_536;
/**
 * The limit on all connections' small incomplete frames and input before a login. The oldest holders are closed
 * beyond it.
 */
export const nodeInputBytesMax = 268_435_456;
/** The fraction of the request memory pool that incomplete frames may hold. Publishing them needs the rest. */
export const framePoolShareMax = 0.5;
/** The longest that a connection waits for the memory to receive a large frame. */
export const memoryWaitMsMax = 30_000;
/** Input of one connection that is handled before the others get a turn. */
export const turnBytes = 65_536;
/**
 * The size of a socket read for a handler that `prefersLargeReads`, and so the input that it handles before other
 * connections are served.
 */
export const largeReadBytes = 524_288;

/** A frame that holds pool memory may stall this long. */
export const stallMsMax = 60_000;
/** How long a frame that holds pool memory may stall while others wait for memory. */
export const contendedStallMsMax = 2_000;
/** While others wait for memory, a frame must be complete within this time. */
export const contendedUploadMsMax = 20_000;
/** A large frame gets extra time, as on a link of 200 kbit/s. */
export const transferBytesPerMsMin = 25;

/**
 * Queued output may wait this long. The kernels buffer megabytes and take more only once much of that is
 * read, so a slow reader shows no progress for many minutes. The limits below bound the memory.
 */
export const outputStallMsMax = 3_600_000;
/** `send` returns false above this much queued output. */
export const behindBytes = 1_048_576;
/** The queued output above which `send` returns false, while all connections' output takes over half of its limit. */
export const contendedBehindBytes = 16_384;
/** A connection with more queued output is closed. Source: Redis's client-output-buffer-limit for Pub/Sub. */
export const connectionOutputBytesMax = 33_554_432;
/** Memory for the queued output of all connections. The slowest readers are closed beyond it. */
export const nodeOutputBytesMax = 268_435_456;

/** The longest that a connection's input may be paused, since a pause hides whether the peer is still there. */
export const holdMsMax = 600_000;
/** After the peer has closed, its remaining input may wait this long for the handler. */
export const endedInputMsMax = 30_000;
/** How long a closed connection's peer gets to read the last bytes. */
export const lingerMs = 2_000;
/** A login waits this long for a node that cannot serve yet. */
export const unavailableWaitMsMax = 5_000;
/** The most connections over the limit that are being told so. Further ones are reset. */
export const rejectedConnectionsMax = 100;
/** TLS handshakes that a listener keeps pending even without free capacity. One more closes the oldest. */
export const pendingHandshakesMin = 50;
/** A WebSocket without output for this long gets a ping. Proxies commonly close one after 60 s of silence. */
export const webSocketPingMs = 25_000;
/** Deadlines are checked this often. */
export const deadlineCheckMs = 500;
/** The most log lines per minute about closed connections, per protocol and reason. Further ones are only counted. */
export const logLinesPerMinute = 20;

// Timeouts and buffer sizes of gRPC connections.

/** A silent peer is pinged after half this time and disconnected after all of it. */
export const silenceMsMaxDefault = 20_000;
/** A connection without streams is closed after this time, as Kafka's are. */
export const idleConnectionMs = 600_000;
/** How long a closed connection may take to send its last frames. */
export const lingerMsMax = 1_000;
/** nghttp2 memory per session, for headers and queued frames. Above it, new streams are rejected. */
export const sessionMegabytesMax = 64;
/**
 * Connect timeout. Without it, the kernel's exponential SYN backoff delays reconnecting to a machine
 * that was powered off.
 */
export const connectMsMaxDefault = 5_000;

/**
 * The HTTP/2 receive window of each stream on a client's connection for admin and other control calls, and so the
 * memory that an unread stream can hold.
 */
export const controlWindowBytes = 1_048_576;
/**
 * The HTTP/2 receive window of each stream on both ends of a produce, fetch or replication connection. It holds
 * several of the largest batches, so the sender keeps sending while the receiver is busy.
 */
export const dataWindowBytes = 4_194_304;
/** A connection's window for all its streams together, as a multiple of one stream's. */
export const streamsPerConnectionWindow = 4;

/** The most fields of a header block. node:http2 has the same limit. */
export const headerFieldsMax = 128;
/** The most CONTINUATION frames of a header block. */
export const continuationsMax = 8;
/** The most settings in one SETTINGS frame. */
export const settingsPerFrameMax = 32;
/** The most unsent acks and resets that the peer may cause. More are a flood. */
export const repliesMax = 1_000;
/**
 * A connection's budget of frames that do no work. Each stream earns `perStream` more, and each frame with data
 * earns one.
 */
export const wastedFrames = { atFirst: 1_000, perStream: 4, savedMax: 10_000 } as const;

/** Streams that a connection may reset. Above this it gets a GOAWAY, and its open streams continue. */
export const streamResets = { burst: 10_000, perSecond: 1_000 } as const;
/**
 * The streams that a connection may reset before a login. It stays below nghttp2's default burst by more than the
 * streams that can be open.
 */
export const unauthenticatedStreamResets = { burst: 700, perSecond: 30 } as const;
/** The size that a compressed message may reach before its connection has logged in. */
export const unauthenticatedInflatedBytesMax = 512;
/** How long a connection that failed TLS stays open, so that its first calls can be told why. */
export const explainMsMax = 1_000;

/** A finished stream is reset if its peer reads no whole message for this long. */
export const flushStallMsMaxDefault = 60_000;

/** The longest status message after percent-encoding. Many gRPC clients accept only 8 KiB of trailers. */
export const statusMessageCharactersMax = 4_096;

// What the gRPC layer in http2/ needs from HTTP/2. It is implemented by Varve's own framing in
// framing/, and by node:http2 in nghttp2/. Source: RFC 9113.

/** The window of a new connection or stream. Source: RFC 9113, 6.9.2. */
export const initialWindowBytes = 65_535;

/** HTTP/2's error codes. Source: RFC 9113, 7. */
export const errorCodes = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

/** HTTP/2 headers, by lower-case name. */
export type Headers = Record<string, string | undefined>;

/** The callbacks of an HTTP/2 stream. None fires from inside a call to the stream. */
export interface Http2StreamEvents {
  /** The response's headers or trailers. */
  headers?(headers: Headers): void;
  /** Receives the stream's next bytes. The chunk is borrowed. */
  data(chunk: Uint8Array): void;
  /**
   * Returns the buffer into which the stream's next bytes should be read. A later chunk may be the start of this
   * buffer, which saves a copy.
   */
  nextBuffer?(): Uint8Array | undefined;
  /** The peer has half-closed the stream. */
  ended(): void;
  /** Called once the stream has closed, as its last event. */
  closed(): void;
}

export interface Http2Stream {
  readonly isClosed: boolean;
  /** Starts delivering the stream's events. Call it in the turn in which the stream was created. */
  start(events: Http2StreamEvents): void;
  /**
   * Writes chunks, none of which may be empty, and takes over a reference to each.
   * @param sent called when the socket has taken them. It may not be called after a reset.
   */
  write(chunks: Uint8Array[], sent: () => void): void;
  /** Stops renewing the stream's receive window. What the peer may already send can still arrive. */
  pause(): void;
  resume(): void;
  /** Resets the stream, and drops its unsent data. Does nothing on a closed stream. */
  reset(code: number): void;
}

export interface ServerStream extends Http2Stream {
  /** Whether the stream can send memory-mapped file data. See `IncomingStream.acceptsMappings`. */
  readonly acceptsMappings: boolean;
  /** The input that a paused stream has queued. Absent if the stream passes it on regardless. */
  readonly queuedBytes?: number;
  /** Sends the response's headers. */
  respond(headers: Headers): void;
  /** Half-closes the stream with trailers, or with the only headers if there was no `respond`. */
  finish(headers: Headers, sent: () => void): void;
}

export interface ServerSessionOptions {
  readonly streamsMax: number;
  onStream(stream: ServerStream, headers: Headers): void;
  /** Called for each stream that either end has reset. */
  onReset(): void;
}

/** The server's side of an HTTP/2 connection. Its methods do nothing once the socket has closed. */
export interface ServerSession {
  /** Whether a GOAWAY was sent or received, or the socket has closed. */
  readonly isClosing: boolean;
  /** The bytes that the peer may still send within the connection's HTTP/2 receive window. */
  readonly creditBytes: number;
  /**
   * Stops renewing the connection's receive window automatically. Until `releaseCredit`, only `grantCredit` renews
   * it.
   */
  holdCredit(): void;
  grantCredit(bytes: number): void;
  releaseCredit(): void;
  limitStreams(streamsMax: number): void;
  /** Enlarges the receive windows, also of open streams. */
  widen(streamBytes: number, connectionBytes: number, onAcked: () => void): void;
  /** Sends an HTTP/2 PING, which makes a live peer send something. */
  ping(): void;
  /** Sends GOAWAY, and closes the connection after its last stream. */
  goAway(): void;
}

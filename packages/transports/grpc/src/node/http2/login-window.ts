// Bounds the input that a connection can make the server hold before it has logged in.
//
// Message bytes are bounded by HTTP/2 flow control. Every connection starts with a window of 65,535
// bytes, which is normally renewed as soon as data arrives. Here it is renewed only for streams that
// have finished, so a client with a large request waits, and one that sends more is disconnected.
// Headers are outside flow control, so they have a budget of their own.

import { errorCodes, type Headers, initialWindowBytes, type ServerSession, type ServerStream } from "../session.ts";

/** The request headers that stay in memory for a stream's lifetime, apart from `authorization`. */
const keptHeaders = [":path", ":authority", ":scheme", "host", "grpc-encoding"] as const;
/**
 * How long a stream whose headers exceed the memory limit before a login may wait for its connection's login,
 * before it is reset. Only a stream whose retained headers are within `delayedHeaderBytesMax` waits.
 */
const rejectionDelayMsMax = 2_000;
const delayedHeaderBytesMax = 256;

export class LoginWindow {
  readonly #session: ServerSession;
  readonly #bytesMax: number;
  readonly #heldBytes: () => number;
  #renewal: NodeJS.Immediate | undefined;
  #headerBytes = 0;
  /** The distinct `authorization` values of open streams. A client repeats one, which is stored once. */
  readonly #authorizations = new Map<string, { readonly value: string; streams: number }>();
  /** The functions that send the delayed rejections of streams. */
  readonly #rejections = new Set<() => void>();

  /**
   * Limits a connection's input until it has logged in.
   * @param heldBytes the input of the streams that are still open.
   */
  constructor(session: ServerSession, bytesMax: number, heldBytes: () => number) {
    this.#heldBytes = heldBytes;
    this.#session = session;
    this.#bytesMax = bytesMax;
    session.holdCredit();
  }

  /**
   * Counts a new stream's headers against the memory limit before a login, and replaces its `authorization` with
   * the stored copy.
   * @returns a function to call when the stream has closed, or undefined if the headers do not fit.
   */
  holdHeaders(headers: Headers): (() => void) | undefined {
    const { authorization = "" } = headers;
    const shared = this.#authorizations.get(authorization) ?? { value: authorization, streams: 0 };
    const ownBytes = keptBytes(headers);
    const bytes = ownBytes + (shared.streams === 0 ? authorization.length : 0);
    if (this.#headerBytes + bytes > this.#bytesMax / 2) return undefined;
    this.#headerBytes += bytes;
    shared.streams += 1;
    this.#authorizations.set(shared.value, shared);
    if (authorization !== "") headers.authorization = shared.value;
    return this.#releaser(shared, ownBytes);
  }

  /**
   * Resets a stream whose headers exceed the memory limit before a login. The code is REFUSED_STREAM, which gRPC
   * clients retry once, immediately. If the stream brings a token, the reset waits until another stream's token
   * has logged the connection in, so that the retry fits. The token and the stream's input are dropped.
   */
  reject(stream: ServerStream, headers: Headers): void {
    const reject = this.#rejectLater(stream);
    if (headers.authorization === undefined || keptBytes(headers) > delayedHeaderBytesMax) reject();
  }

  /**
   * Gives the client back the flow-control credit that finished streams have used, so that a rejected request
   * cannot starve the next login. It runs once, at the end of the event loop turn.
   */
  renew(): void {
    this.#renewal ??= setImmediate(() => {
      this.#renewal = undefined;
      const freeBytes = Math.min(this.#bytesMax, initialWindowBytes) - this.#heldBytes() - this.#session.creditBytes;
      if (freeBytes >= initialWindowBytes / 4) this.#session.grantCredit(freeBytes);
    });
  }

  /** Lifts the limits on input now that the connection has logged in, and resumes normal flow control. */
  open(): void {
    clearImmediate(this.#renewal);
    this.#session.releaseCredit();
    for (const reject of this.#rejections) reject();
  }

  /**
   * Delays a stream's rejection. It is a method of its own, so that the closures do not retain the headers.
   * @returns a function that rejects now.
   */
  #rejectLater(stream: ServerStream): () => void {
    const reject = () => {
      clearTimeout(timer);
      if (this.#rejections.delete(reject)) stream.reset(errorCodes.refusedStream);
    };
    const timer = setTimeout(reject, rejectionDelayMsMax).unref();
    this.#rejections.add(reject);
    stream.start({ data() {}, ended() {}, closed: reject });
    return reject;
  }

  /**
   * Returns the function that frees a stream's headers. It is a method of its own, so that the closure does not
   * retain them.
   */
  #releaser(shared: { readonly value: string; streams: number }, ownBytes: number): () => void {
    return () => {
      this.#headerBytes -= ownBytes;
      shared.streams -= 1;
      if (shared.streams > 0) return;
      this.#headerBytes -= shared.value.length;
      this.#authorizations.delete(shared.value);
    };
  }
}

function keptBytes(headers: Headers): number {
  return keptHeaders.reduce((bytes, name) => bytes + (headers[name]?.length ?? 0), 0);
}

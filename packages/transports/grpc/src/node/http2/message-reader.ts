// Splits an HTTP/2 stream into gRPC's length-prefixed messages. Source: grpc/doc/PROTOCOL-HTTP2.md.

import { Buffer } from "node:buffer";
import { plainView } from "@varve/model";
import { isLeased, release, type StreamStatus, slabBytesMin, slabs } from "@varve/runtime";
import { type Http2Stream, initialWindowBytes } from "../session.ts";
import { unauthenticatedInflatedBytesMax } from "../settings.ts";
import { prefixBytes } from "./message-writer.ts";
import type { PartialMessages } from "./partial-messages.ts";

export interface MessageReaderOptions {
  readonly messageBytesMax: number;
  /**
   * A message's buffer is at most this many times the bytes that have arrived, so that a length
   * prefix alone reserves nothing.
   */
  readonly reserveFactor: number;
  /**
   * The limit on a message while the connection has not logged in, then undefined. Under it,
   * `LoginWindow` bounds the input, and the reader holds nothing but a copy of what has arrived.
   */
  readonly unauthenticatedBytesMax?: (() => number | undefined) | undefined;
  /** The limit on all partly received messages. Set only on a listener. */
  readonly partialMessages?: PartialMessages;
  /** The peer's `grpc-encoding`. */
  readonly encoding?: string | undefined;
  /** Whether the receiver only borrows messages. See `StreamEvents.borrowsMessages`. */
  isBorrowing(): boolean;
  message(bytes: Uint8Array): void;
  /** The stream has ended and every whole message is delivered. */
  ended(isTruncated: boolean): void;
  /** A message is invalid. Later input is discarded. */
  failed(status: StreamStatus): void;
}

const empty: Uint8Array = new Uint8Array(0);

export class MessageReader {
  /** The bytes that the stream has received before its connection logged in. */
  unauthenticatedBytes = 0;
  readonly #stream: Pick<Http2Stream, "pause" | "resume">;
  readonly #options: MessageReaderOptions;
  /** Unparsed input, from `#at`. After login, the stream is paused while there is any. */
  #chunk: Uint8Array = empty;
  /** The buffer that `#chunk` is a prefix of, if it is a copy. */
  #copy: Uint8Array = empty;
  #at = 0;
  #prefixBytesRead = 0;
  #flags = 0;
  #length = 0;
  #message: Uint8Array = empty;
  #filled = 0;
  #isPaused = false;
  #isInflating = false;
  #hasInputEnded = false;
  #isStopped = false;

  constructor(stream: Pick<Http2Stream, "pause" | "resume">, options: MessageReaderOptions) {
    this.#stream = stream;
    this.#options = options;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** The input that the reader holds, and has not parsed. */
  get unreadBytes(): number {
    return this.#chunk.length - this.#at;
  }

  pause(): void {
    if (this.#isStopped) return;
    this.#isPaused = true;
    // A paused stream queues Node's chunks, each of which pins a whole socket read however small it is.
    if (this.#loginLimit === undefined) this.#stream.pause();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    process.nextTick(() => this.#continue());
  }

  /** Discards further input, so that it does not occupy the connection's flow control window. */
  stop(): void {
    this.#isStopped = true;
    this.#dropInput();
    release(this.#message);
    this.#message = empty;
    this.#options.partialMessages?.delete(this);
    this.#stream.resume();
  }

  evict(): void {
    this.#fail({ status: "UNAVAILABLE", message: "a message arrived too slowly while others needed its memory" });
  }

  get #canParse(): boolean {
    return !this.#isPaused && !this.#isInflating && !this.#isStopped;
  }

  get #loginLimit(): number | undefined {
    return this.#options.unauthenticatedBytesMax?.();
  }

  /** Parses the stream's next bytes. The chunk is borrowed. */
  receive(chunk: Uint8Array): void {
    // Also for discarded input, whose credit the connection then renews.
    const hasLoggedIn = this.#loginLimit === undefined;
    if (this.#isStopped) return;
    if (!hasLoggedIn) this.unauthenticatedBytes += chunk.length;
    if (hasLoggedIn && this.#chunk.length === 0) this.#chunk = chunk;
    else this.#append(chunk);
    if (hasLoggedIn && this.#isPaused) this.#stream.pause();
    this.#parse();
    if (this.#chunk !== chunk) return;
    this.#chunk = new Uint8Array(chunk.subarray(this.#at));
    this.#at = 0;
  }

  /** The unfilled part of the message that is arriving. See `Http2StreamEvents.nextBuffer`. */
  nextBuffer(): Uint8Array | undefined {
    const isNext = this.#chunk.length === 0 && this.#filled < this.#message.length;
    return isNext ? this.#message.subarray(this.#filled) : undefined;
  }

  /** The peer has half-closed the stream. */
  endInput(): void {
    this.#hasInputEnded = true;
    this.#parse();
  }

  #append(chunk: Uint8Array): void {
    const { length } = this.#chunk;
    const total = length + chunk.length;
    if (total > this.#copy.length) {
      const doubled = this.#loginLimit === undefined ? 2 * length : Math.min(2 * length, initialWindowBytes);
      this.#copy = new Uint8Array(Math.max(total, doubled));
      this.#copy.set(this.#chunk);
    }
    this.#copy.set(chunk, length);
    this.#chunk = this.#copy.subarray(0, total);
  }

  #dropInput(): void {
    this.#chunk = empty;
    this.#copy = empty;
    this.#at = 0;
  }

  #continue(): void {
    this.#parse();
    if (this.#canParse) this.#stream.resume();
  }

  #parse(): void {
    while (this.#canParse && this.#at < this.#chunk.length) {
      if (this.#prefixBytesRead < prefixBytes && !this.#readPrefix()) break;
      if (this.#loginLimit !== undefined && this.#chunk.length - this.#at < this.#length) break;
      this.#readBody();
      if (this.#filled === this.#length) this.#complete();
      // A reused slab is resident as a whole.
      else this.#options.partialMessages?.update(this, isLeased(this.#message) ? this.#message.length : this.#filled);
    }
    if (this.#isStopped || this.#at >= this.#chunk.length) this.#dropInput();
    if (!this.#hasInputEnded || !this.#canParse) return;
    this.#isStopped = true;
    this.#options.ended(this.#prefixBytesRead > 0);
  }

  /**
   * Reads a message's length prefix.
   * @returns whether it is complete and valid.
   */
  #readPrefix(): boolean {
    for (; this.#prefixBytesRead < prefixBytes; this.#prefixBytesRead += 1) {
      if (this.#at === this.#chunk.length) return false;
      const byte = this.#chunk[this.#at++]!;
      if (this.#prefixBytesRead === 0) this.#flags = byte;
      else this.#length = this.#length * 256 + byte;
    }
    const loginLimit = this.#loginLimit;
    const bytesMax = Math.min(this.#options.messageBytesMax, (loginLimit ?? Number.POSITIVE_INFINITY) - prefixBytes);
    if (this.#length <= bytesMax) return true;
    const message = `a message of ${this.#length} bytes exceeds the limit of ${bytesMax}${loginLimit === undefined ? "" : " before login"}`;
    this.#fail({ status: "RESOURCE_EXHAUSTED", message });
    return false;
  }

  #readBody(): void {
    const chunk = this.#chunk;
    const count = Math.min(this.#length - this.#filled, chunk.length - this.#at);
    if (count === 0) return;
    const filled = this.#filled + count;
    if (filled > this.#message.length) {
      const grown = this.#allocate(Math.min(this.#length, filled * this.#options.reserveFactor));
      if (this.#filled > 0) grown.set(this.#message.subarray(0, this.#filled));
      release(this.#message);
      this.#message = grown;
    }
    // A chunk in the message's own memory was read into `nextBuffer`.
    const isInPlace =
      chunk.buffer === this.#message.buffer && chunk.byteOffset === this.#message.byteOffset + this.#filled;
    if (!isInPlace)
      this.#message.set(count === chunk.length ? chunk : chunk.subarray(this.#at, this.#at + count), this.#filled);
    this.#filled = filled;
    this.#at += count;
  }

  #allocate(size: number): Uint8Array {
    // A small Buffer pins a block of Node's pool.
    if (this.#loginLimit !== undefined) return new Uint8Array(size);
    // zlib reads a compressed message later.
    const isPooled = size >= slabBytesMin && this.#flags === 0 && this.#options.isBorrowing();
    return isPooled ? slabs.take(size) : plainView(Buffer.allocUnsafe(size));
  }

  #complete(): void {
    const message = this.#message;
    this.#options.partialMessages?.delete(this);
    this.#message = empty;
    this.#prefixBytesRead = 0;
    this.#length = 0;
    this.#filled = 0;
    if (this.#flags === 0) this.#options.message(message);
    else this.#inflate(message);
    release(message);
  }

  /** Decompresses a message. Varve never compresses one, but stock clients may. */
  #inflate(message: Uint8Array): void {
    const { encoding = "identity", messageBytesMax } = this.#options;
    if (encoding !== "gzip" && encoding !== "deflate") {
      const status = encoding === "identity" ? "INTERNAL" : "UNIMPLEMENTED";
      return this.#fail({
        status,
        message: `a message is compressed, but grpc-encoding is ${encoding}; use gzip or deflate`,
      });
    }
    if (this.#loginLimit !== undefined) return this.#inflateBeforeLogin(message);
    this.#isInflating = true;
    this.#stream.pause();
    const deliver = (error: NodeJS.ErrnoException | null, inflated: Uint8Array): void => {
      if (this.#isStopped) return;
      if (error !== null) return this.#fail(inflateFailure(error, messageBytesMax));
      this.#isInflating = false;
      this.#options.message(plainView(inflated));
      this.#continue();
    };
    void import("node:zlib").then(({ unzip }) => unzip(message, { maxOutputLength: messageBytesMax }, deliver));
  }

  /**
   * Decompresses a message before the login. It is synchronous, so that a connection cannot queue zlib jobs and
   * their buffers.
   */
  #inflateBeforeLogin(message: Uint8Array): void {
    let inflated: Uint8Array;
    try {
      inflated = process
        .getBuiltinModule("node:zlib")
        .unzipSync(message, { maxOutputLength: unauthenticatedInflatedBytesMax });
    } catch (error) {
      return this.#fail(inflateFailure(error as Error, unauthenticatedInflatedBytesMax));
    }
    this.unauthenticatedBytes += inflated.length;
    this.#options.message(new Uint8Array(inflated));
  }

  #fail(status: StreamStatus): void {
    this.stop();
    this.#options.failed(status);
  }
}

function inflateFailure(error: NodeJS.ErrnoException, bytesMax: number): StreamStatus {
  return error.code === "ERR_BUFFER_TOO_LARGE"
    ? { status: "RESOURCE_EXHAUSTED", message: `a message decompresses to more than ${bytesMax} bytes` }
    : { status: "INTERNAL", message: `cannot decompress a message: ${error.message}` };
}

// The server's end of a gRPC call on an HTTP/2 stream.

import type { IncomingConnection, IncomingStream, OutgoingMessage, StreamEvents, StreamStatus } from "@varve/runtime";
import { errorCodes, type Headers, type ServerStream } from "../session.ts";
import { toTrailers } from "../trailers.ts";
import { MessageReader } from "./message-reader.ts";
import { MessageWriter } from "./message-writer.ts";
import type { PartialMessages } from "./partial-messages.ts";
import type { PausedInput, PausedStream } from "./paused-input.ts";

export interface IncomingStreamOptions {
  readonly connection: IncomingConnection;
  readonly messageBytesMax: number;
  readonly partialMessages: PartialMessages;
  readonly pausedInput: PausedInput;
  /**
   * Returns the limit on a message before the login, and then undefined. Each call also lets the connection notice
   * a login.
   */
  readonly unauthenticatedBytesMax: (() => number | undefined) | undefined;
  /** How long the peer may read nothing after `finish` before a reset. */
  readonly flushStallMsMax: number;
  /** Called when the HTTP/2 stream has closed. */
  readonly onClosed: (stream: Http2IncomingStream) => void;
}

const responseHeaders = {
  ":status": "200",
  "content-type": "application/grpc+proto",
  "grpc-accept-encoding": "identity,deflate,gzip",
};
const cancelledStatus: StreamStatus = { status: "CANCELLED", message: "the caller cancelled or disconnected" };
const reserveFactor = 64;
const timeoutUnitsMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };
/** The longest timer, since `setTimeout` takes an int32. */
const timerMsMax = 2_147_483_647;
/** The length of a `traceparent` header. Source: W3C Trace Context, version 00. */
const traceparentLength = 55;

export class Http2IncomingStream implements IncomingStream, PausedStream {
  readonly method: string;
  readonly peer: string;
  readonly connection: IncomingConnection;
  readonly authorization: string | undefined;
  readonly traceparent: string | undefined;
  readonly acceptsMappings: boolean;
  readonly #stream: ServerStream;
  readonly #reader: MessageReader;
  readonly #writer: MessageWriter;
  readonly #pausedInput: PausedInput;
  readonly #flushStallMsMax: number;
  readonly #checkLogin: (() => unknown) | undefined;
  #events: StreamEvents | undefined;
  /** The caller's deadline while the stream is open, then the stall check. */
  #timer: NodeJS.Timeout | undefined;
  /** The stream's final status. Set once it is finishing or closed. */
  #status: StreamStatus | undefined;
  #hasResponded = false;

  constructor(stream: ServerStream, headers: Headers, options: IncomingStreamOptions) {
    const { connection, messageBytesMax, unauthenticatedBytesMax, flushStallMsMax } = options;
    this.method = headers[":path"] ?? "";
    this.peer = connection.address;
    this.connection = connection;
    this.authorization = headers.authorization;
    this.traceparent = headers.traceparent?.length === traceparentLength ? headers.traceparent : undefined;
    this.acceptsMappings = stream.acceptsMappings;
    this.#stream = stream;
    this.#pausedInput = options.pausedInput;
    this.#flushStallMsMax = flushStallMsMax;
    this.#checkLogin = unauthenticatedBytesMax;
    this.#writer = new MessageWriter(stream, () => {
      if (this.#isOpen) this.#events?.room();
    });
    this.#reader = new MessageReader(stream, {
      messageBytesMax,
      reserveFactor,
      partialMessages: options.partialMessages,
      unauthenticatedBytesMax,
      encoding: headers["grpc-encoding"],
      isBorrowing: () => this.#events?.borrowsMessages === true,
      message: (bytes) => this.#events?.message(bytes),
      ended: (isTruncated) => this.#halfClosed(isTruncated),
      failed: (status) => this.finish(status),
    });
    stream.start({
      data: (chunk) => this.#reader.receive(chunk),
      nextBuffer: () => this.#reader.nextBuffer(),
      ended: () => this.#reader.endInput(),
      closed: () => {
        this.#reader.stop();
        this.#pausedInput.delete(this);
        clearTimeout(this.#timer);
        this.#notifyClosed();
        options.onClosed(this);
      },
    });
    const timeoutMs = parseTimeout(headers["grpc-timeout"]);
    if (timeoutMs > timerMsMax) return;
    this.#timer = setTimeout(
      () => this.finish({ status: "DEADLINE_EXCEEDED", message: "the caller's deadline has passed" }),
      timeoutMs,
    );
  }

  /** The input that the stream or its owner may still hold from before the login. */
  get unauthenticatedBytes(): number {
    return this.#isOpen ? this.#reader.unauthenticatedBytes : 0;
  }

  /** Starts delivering the stream's events. Call it, or finish the stream, before the constructor's caller returns. */
  start(events: StreamEvents): void {
    this.#events = events;
  }

  write(message: OutgoingMessage): boolean {
    if (!this.#isOpen) return true;
    this.#checkLogin?.();
    if (!this.#hasResponded) this.#stream.respond(responseHeaders);
    this.#hasResponded = true;
    return this.#writer.write(message, true);
  }

  limitUnsentBytes(bytesMax: number): void {
    this.#writer.limitUnsentBytes(bytesMax);
  }

  pause(): void {
    this.#reader.pause();
    if (this.#isOpen) this.#pausedInput.add(this);
  }

  resume(): void {
    this.#checkLogin?.();
    this.#reader.resume();
    this.#pausedInput.delete(this);
  }

  get unreadBytes(): number {
    return this.#reader.unreadBytes + (this.#stream.queuedBytes ?? 0);
  }

  evict(): void {
    this.finish({ status: "UNAVAILABLE", message: "the stream's waiting requests took memory that others needed" });
  }

  finish(status: StreamStatus): void {
    if (!this.#isOpen) return;
    this.#checkLogin?.();
    this.#status = status;
    this.#reader.stop();
    clearTimeout(this.#timer);
    const trailers = toTrailers(status);
    this.#stream.finish(this.#hasResponded ? trailers : { ...responseHeaders, ...trailers }, () =>
      this.#notifyClosed(),
    );
    this.#resetIfStalled(performance.now());
  }

  get #isOpen(): boolean {
    return this.#status === undefined && !this.#stream.isClosed;
  }

  #notifyClosed(): void {
    const events = this.#events;
    this.#events = undefined;
    this.#status ??= cancelledStatus;
    events?.closed(this.#status);
  }

  #halfClosed(isTruncated: boolean): void {
    if (isTruncated) this.finish({ status: "INTERNAL", message: "the request ends in the middle of a message" });
    else if (this.#isOpen) this.#events?.ended();
  }

  /**
   * Resets a finished stream whose peer has stalled. The status queues behind unsent data, which a peer that never
   * reads would pin until it disconnects. A peer that ignores the status and never half-closes is reset too.
   */
  #resetIfStalled(finishedMs: number): void {
    const leftMs = (this.#writer.waitsSinceMs ?? finishedMs) + this.#flushStallMsMax - performance.now();
    if (leftMs > 0) this.#timer = setTimeout(() => this.#resetIfStalled(finishedMs), leftMs).unref();
    else this.#stream.reset(this.#writer.waitsSinceMs === undefined ? errorCodes.none : errorCodes.enhanceYourCalm);
  }
}

/**
 * Parses a `grpc-timeout` header into milliseconds.
 * @returns Infinity if it is missing or malformed.
 */
function parseTimeout(header: string | undefined): number {
  const match = header === undefined ? null : /^(\d{1,8})([HMSmun])$/.exec(header);
  return match === null ? Number.POSITIVE_INFINITY : Number(match[1]) * timeoutUnitsMs[match[2]!]!;
}

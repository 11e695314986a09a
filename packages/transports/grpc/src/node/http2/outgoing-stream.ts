// The client's end of a gRPC call on an HTTP/2 stream.

import { type ClientHttp2Stream, constants, type IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import type { OutgoingMessage, OutgoingStream, StatusName, StreamEvents, StreamStatus } from "@varve/runtime";
import { fromTrailers } from "../trailers.ts";
import { MessageReader } from "./message-reader.ts";
import { MessageWriter } from "./message-writer.ts";

export interface OutgoingStreamOptions {
  readonly socket: Socket;
  readonly messageBytesMax: number;
  /** Why the stream's connection ended; undefined while it is up. */
  connectionError(): StreamStatus | undefined;
  /** Called just before the `closed` event. */
  onClosed(stream: Http2OutgoingStream): void;
}

export const cancelledStatus: StreamStatus = { status: "CANCELLED", message: "the call was cancelled" };
/** Other resets map to INTERNAL. Source: grpc/doc/PROTOCOL-HTTP2.md. */
const resetStatuses: Readonly<Record<number, StatusName>> = {
  [constants.NGHTTP2_REFUSED_STREAM]: "UNAVAILABLE",
  [constants.NGHTTP2_CANCEL]: "CANCELLED",
  [constants.NGHTTP2_ENHANCE_YOUR_CALM]: "RESOURCE_EXHAUSTED",
};

export class Http2OutgoingStream implements OutgoingStream {
  readonly #stream: ClientHttp2Stream;
  readonly #events: StreamEvents;
  readonly #options: OutgoingStreamOptions;
  readonly #reader: MessageReader;
  readonly #writer: MessageWriter;
  #state: "open" | "half-closed" | "closed" = "open";
  /** The server's status, while messages that came before it are still to be delivered. */
  #status: StreamStatus | undefined;

  constructor(stream: ClientHttp2Stream, events: StreamEvents, options: OutgoingStreamOptions) {
    this.#stream = stream;
    this.#events = events;
    this.#options = options;
    this.#writer = new MessageWriter(stream, options.socket, () => {
      if (this.#isWritable) events.room();
    });
    this.#reader = new MessageReader(stream, {
      messageBytesMax: options.messageBytesMax,
      // The client chose its server, so it reserves a whole message at once.
      reserveFactor: Number.POSITIVE_INFINITY,
      isBorrowing: () => events.borrowsMessages === true,
      message: (bytes) => events.message(bytes),
      ended: (isTruncated) => this.#inputEnded(isTruncated),
      failed: (status) => this.#close(status),
    });
    stream.on("response", (headers) => this.#onHeaders(headers));
    stream.on("trailers", (trailers: IncomingHttpHeaders) => this.#onStatus(fromTrailers(trailers)));
    // "close" follows every error.
    stream.on("error", () => {});
    stream.on("close", () => {
      // With a status and all input read, only a paused reader's last messages are outstanding.
      if (this.#status === undefined || !stream.readableEnded) this.#close(this.#failure());
    });
  }

  write(message: OutgoingMessage): boolean {
    // The socket can outlive the stream, and the caller may then reuse bytes that are not leased.
    return !this.#isWritable || this.#writer.write(message, false);
  }

  end(): void {
    if (!this.#isWritable) return;
    this.#state = "half-closed";
    this.#stream.end();
  }

  pause(): void {
    this.#reader.pause();
    this.#onStatus(this.#status);
  }

  resume(): void {
    this.#reader.resume();
  }

  cancel(): void {
    this.#close(cancelledStatus);
  }

  get #isWritable(): boolean {
    return this.#state === "open" && this.#stream.writable;
  }

  #onHeaders(headers: IncomingHttpHeaders & { readonly ":status"?: number | undefined }): void {
    const status = fromTrailers(headers);
    if (status !== undefined || headers[":status"] === 200) this.#onStatus(status);
    else this.#close({ status: "UNAVAILABLE", message: `the server responded with HTTP status ${headers[":status"]}` });
  }

  #onStatus(status: StreamStatus | undefined): void {
    this.#status = status;
    // A paused owner must still learn of a failure.
    if (status !== undefined && status.status !== "OK" && this.#reader.isPaused) this.#close(status);
  }

  #inputEnded(isTruncated: boolean): void {
    const status = this.#status;
    // A reset or a lost connection also ends the input. Its cause is known by the end of the turn.
    if (status === undefined) return void setImmediate(() => this.#close(this.#failure()));
    if (isTruncated && status.status === "OK") {
      return this.#close({ status: "INTERNAL", message: "the response ends in the middle of a message" });
    }
    this.#events.ended();
    this.#close(status);
  }

  /** The status of a stream that closed before its response was read to the end. */
  #failure(): StreamStatus {
    if (this.#status !== undefined && this.#status.status !== "OK") return this.#status;
    const lost = this.#options.connectionError();
    if (lost !== undefined) return lost;
    const code = this.#stream.rstCode ?? constants.NGHTTP2_NO_ERROR;
    return {
      status: resetStatuses[code] ?? "INTERNAL",
      message: `the stream ended without a status (HTTP/2 error code ${code})`,
    };
  }

  #close(status: StreamStatus): void {
    if (this.#state === "closed") return;
    const stream = this.#stream;
    this.#state = "closed";
    this.#reader.stop();
    if (stream.pending || stream.closed) stream.destroy();
    // Ending a finished stream avoids a reset, of which nghttp2 tolerates only so many.
    else if (this.#status !== undefined && this.#writer.waitsSinceMs === undefined) {
      // A second `end` builds an error, with its stack.
      if (!stream.writableEnded) stream.end();
    } else stream.close(constants.NGHTTP2_CANCEL);
    process.nextTick(() => {
      this.#options.onClosed(this);
      this.#events.closed(status);
    });
  }
}

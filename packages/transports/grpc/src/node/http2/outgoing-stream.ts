// The client's end of a gRPC call on an HTTP/2 stream.

import type { OutgoingMessage, OutgoingStream, StatusName, StreamEvents, StreamStatus } from "@varve/runtime";
import type { FramedStream } from "../framing/stream.ts";
import { errorCodes, type Headers } from "../session.ts";
import { fromTrailers } from "../trailers.ts";
import { MessageReader } from "./message-reader.ts";
import { MessageWriter } from "./message-writer.ts";

export interface OutgoingStreamOptions {
  readonly messageBytesMax: number;
  /** Why the stream's connection ended; undefined while it is up. */
  connectionError(): StreamStatus | undefined;
  /** Called just before the `closed` event. */
  onClosed(stream: Http2OutgoingStream): void;
}

export const cancelledStatus: StreamStatus = { status: "CANCELLED", message: "the call was cancelled" };
/** The gRPC status for each HTTP/2 reset code. Other resets map to INTERNAL. Source: grpc/doc/PROTOCOL-HTTP2.md. */
const resetStatuses: Readonly<Record<number, StatusName>> = {
  [errorCodes.refusedStream]: "UNAVAILABLE",
  [errorCodes.cancel]: "CANCELLED",
  [errorCodes.enhanceYourCalm]: "RESOURCE_EXHAUSTED",
};
/**
 * The gRPC status for a proxy's HTTP status. Others map to UNAVAILABLE, and are retried. Source:
 * grpc/doc/http-grpc-status-mapping.md.
 */
const httpStatuses: Readonly<Record<number, StatusName>> = {
  401: "UNAUTHENTICATED",
  403: "PERMISSION_DENIED",
  404: "UNIMPLEMENTED",
};

export class Http2OutgoingStream implements OutgoingStream {
  readonly #stream: FramedStream;
  readonly #events: StreamEvents;
  readonly #options: OutgoingStreamOptions;
  readonly #reader: MessageReader;
  readonly #writer: MessageWriter;
  #state: "open" | "half-closed" | "closed" = "open";
  /** The server's status, while messages that came before it are still to be delivered. */
  #status: StreamStatus | undefined;

  constructor(stream: FramedStream, events: StreamEvents, options: OutgoingStreamOptions) {
    this.#stream = stream;
    this.#events = events;
    this.#options = options;
    this.#writer = new MessageWriter(stream, () => {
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
    stream.start({
      headers: (headers) => this.#onHeaders(headers),
      data: (chunk) => this.#reader.receive(chunk),
      nextBuffer: () => this.#reader.nextBuffer(),
      ended: () => this.#reader.endInput(),
      closed: () => {
        // With a status and all input read, only a paused reader's last messages are outstanding.
        if (this.#status === undefined || !stream.hasInputEnded) this.#close(this.#failure());
      },
    });
  }

  write(message: OutgoingMessage): boolean {
    // The socket can outlive the stream, and the caller may then reuse bytes that are not leased.
    return !this.#isWritable || this.#writer.write(message, false);
  }

  end(): void {
    if (!this.#isWritable) return;
    this.#state = "half-closed";
    this.#stream.finish();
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
    return this.#state === "open" && !this.#stream.isClosed;
  }

  #onHeaders(headers: Headers): void {
    const status = fromTrailers(headers);
    // Trailers have no HTTP status, and one below 200 is not final.
    if (status !== undefined || Number(headers[":status"] ?? 200) <= 200) this.#onStatus(status);
    else this.#close(httpFailure(headers[":status"]));
  }

  #onStatus(status: StreamStatus | undefined): void {
    this.#status = status;
    // A paused owner must still learn of a failure.
    if (status !== undefined && status.status !== "OK" && this.#reader.isPaused) this.#close(status);
  }

  #inputEnded(isTruncated: boolean): void {
    const status = this.#status;
    if (status === undefined) return this.#close(this.#failure());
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
    const code = this.#stream.resetCode ?? errorCodes.none;
    return {
      status: resetStatuses[code] ?? "INTERNAL",
      message: `the stream ended without a status (HTTP/2 error code ${code})`,
    };
  }

  #close(status: StreamStatus): void {
    if (this.#state === "closed") return;
    const wasOpen = this.#state === "open";
    this.#state = "closed";
    this.#reader.stop();
    // Ending a finished stream avoids a reset, of which a server tolerates only so many.
    if (this.#status === undefined || this.#writer.waitsSinceMs !== undefined) this.#stream.reset(errorCodes.cancel);
    else if (wasOpen) this.#stream.finish();
    process.nextTick(() => {
      this.#options.onClosed(this);
      this.#events.closed(status);
    });
  }
}

function httpFailure(code: string | undefined): StreamStatus {
  const advice = code === "413" ? "; a proxy limits the size of a request, but one request carries all batches" : "";
  const status = httpStatuses[Number(code)] ?? "UNAVAILABLE";
  return { status, message: `the server responded with HTTP status ${code}${advice}` };
}

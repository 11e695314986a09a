// Adapts a grpc-js server call to `IncomingStream`.

import { constants, type Http2Session, type ServerHttp2Stream } from "node:http2";
import type { ServerDuplexStream } from "@grpc/grpc-js";
import type { IncomingStream, OutgoingMessage, StreamEvents, StreamStatus } from "@varve/runtime";
import { byteLengthOf } from "./codec.ts";
import { toGrpcStatus } from "./status.ts";
import { UnsentBytes } from "./unsent-bytes.ts";

/** grpc-js tells a handler only that the call is over, not why. */
const cancelledStatus: StreamStatus = { status: "CANCELLED", message: "the caller cancelled, exceeded a limit or disconnected" };

/** Reaches the call's HTTP/2 stream, since grpc-js has no API to reset a call with unsent data. */
interface CallInternals {
  readonly call: { readonly stream: ServerHttp2Stream };
}

export class GrpcIncomingStream implements IncomingStream {
  readonly method: string;
  readonly peer: string;
  readonly #call: ServerDuplexStream<Uint8Array, OutgoingMessage>;
  readonly #unsent = new UnsentBytes(() => this.#notifyWritable());
  readonly #flushStallMsMax: number;
  #events: StreamEvents | undefined;
  #resetTimer: NodeJS.Timeout | undefined;
  #state: "open" | "finishing" | "closed" = "open";
  #status: StreamStatus = cancelledStatus;

  /** @param flushStallMsMax how long the peer may read nothing after `finish` before a reset. */
  constructor(call: ServerDuplexStream<Uint8Array, OutgoingMessage>, flushStallMsMax: number) {
    this.#call = call;
    this.#flushStallMsMax = flushStallMsMax;
    this.method = call.getPath();
    this.peer = call.getPeer();
    // Every failure also emits "cancelled".
    call.on("error", () => {});
  }

  get session(): Http2Session | undefined {
    return (this.#call as unknown as CallInternals).call.stream.session;
  }

  /** Starts delivering events. */
  start(events: StreamEvents): void {
    const call = this.#call;
    this.#events = events;
    call.on("data", (message: Uint8Array) => {
      if (this.#state === "open") events.message(message);
    });
    // A cancelled call also emits "end", usually followed by "cancelled" in the same turn.
    call.on("end", () => {
      setImmediate(() => {
        if (this.#state === "open") events.ended();
      });
    });
    // grpc-js emits this for every call, even after a clean finish.
    call.on("cancelled", () => {
      if (this.#state === "closed") return;
      this.#state = "closed";
      clearTimeout(this.#resetTimer);
      events.closed(this.#status);
    });
  }

  write(message: OutgoingMessage): boolean {
    if (this.#state !== "open") return true;
    this.#call.write(message, this.#unsent.sent);
    return this.#unsent.add(byteLengthOf(message));
  }

  pause(): void {
    this.#call.pause();
  }

  resume(): void {
    this.#call.resume();
  }

  finish(status: StreamStatus): void {
    if (this.#state !== "open") return;
    this.#state = "finishing";
    this.#status = status;
    // Discard further input, so that it does not occupy the connection's flow control window.
    this.#call.resume();
    const grpcStatus = toGrpcStatus(status);
    if (status.status === "OK") this.#call.end(grpcStatus.metadata);
    else this.#call.emit("error", grpcStatus);
    this.#resetIfStalled();
  }

  /**
   * The status queues behind unsent data, which a peer that never reads would pin until it
   * disconnects.
   */
  #resetIfStalled(): void {
    const sinceMs = this.#unsent.waitsSinceMs;
    if (sinceMs === undefined) return;
    const leftMs = sinceMs + this.#flushStallMsMax - performance.now();
    if (leftMs > 0) this.#resetTimer = setTimeout(() => this.#resetIfStalled(), leftMs);
    else (this.#call as unknown as CallInternals).call.stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  }

  #notifyWritable(): void {
    if (this.#state === "open") this.#events?.room();
  }
}

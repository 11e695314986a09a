// The answering end of one stream, over grpc-js' server call.

import { constants, type Http2Session, type ServerHttp2Stream } from "node:http2";
import type { ServerDuplexStream } from "@grpc/grpc-js";
import type { IncomingStream, OutgoingMessage, StreamEvents, StreamStatus } from "@varve/runtime";
import { byteLengthOf } from "./codec.ts";
import { toGrpcStatus } from "./status.ts";
import { Unsent } from "./unsent.ts";

/** grpc-js tells a handler only that the call is over, not why. */
const cutOff: StreamStatus = { status: "CANCELLED", message: "the caller cancelled, broke a limit, or is gone" };

/** Where grpc-js keeps the HTTP/2 stream of a call: it has no call of its own that ends one before everything is sent. */
interface Inner {
  readonly call: { readonly stream: ServerHttp2Stream };
}

export class GrpcIncomingStream implements IncomingStream {
  readonly method: string;
  readonly peer: string;
  readonly #call: ServerDuplexStream<Uint8Array, OutgoingMessage>;
  readonly #unsent = new Unsent(() => this.#hasRoom());
  readonly #untakenMsMax: number;
  #events: StreamEvents | undefined;
  #untaken: NodeJS.Timeout | undefined;
  #state: "open" | "finishing" | "closed" = "open";
  #status: StreamStatus = cutOff;

  /** @param untakenMsMax how long a peer may take nothing once the stream is finished. */
  constructor(call: ServerDuplexStream<Uint8Array, OutgoingMessage>, untakenMsMax: number) {
    this.#call = call;
    this.#untakenMsMax = untakenMsMax;
    this.method = call.getPath();
    this.peer = call.getPeer();
    // What failed is also told by "cancelled".
    call.on("error", () => {});
  }

  get session(): Http2Session | undefined {
    return (this.#call as unknown as Inner).call.stream.session;
  }

  /** From now on `events` is told. */
  start(events: StreamEvents): void {
    const call = this.#call;
    this.#events = events;
    call.on("data", (message: Uint8Array) => {
      if (this.#state === "open") events.message(message);
    });
    // A call that its caller cancels ends like one that it half-closes, and is mostly known as cancelled within the same turn.
    call.on("end", () => {
      setImmediate(() => {
        if (this.#state === "open") events.ended();
      });
    });
    // It comes for every call, also for one that was finished in order.
    call.on("cancelled", () => {
      if (this.#state === "closed") return;
      this.#state = "closed";
      clearTimeout(this.#untaken);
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
    // What still comes from the caller is not wanted, and must not hold the connection's window.
    this.#call.resume();
    const grpcStatus = toGrpcStatus(status);
    if (status.status === "OK") this.#call.end(grpcStatus.metadata);
    else this.#call.emit("error", grpcStatus);
    this.#resetWhenUntaken();
  }

  /** The status goes out behind what was written, which a peer that reads nothing would keep here for as long as its connection lives. */
  #resetWhenUntaken(): void {
    const sinceMs = this.#unsent.waitsSinceMs;
    if (sinceMs === undefined) return;
    const leftMs = sinceMs + this.#untakenMsMax - performance.now();
    if (leftMs > 0) this.#untaken = setTimeout(() => this.#resetWhenUntaken(), leftMs);
    else (this.#call as unknown as Inner).call.stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  }

  #hasRoom(): void {
    if (this.#state === "open") this.#events?.room();
  }
}

// Adapts a grpc-js client call to `OutgoingStream`.

import type { ClientDuplexStream, StatusObject } from "@grpc/grpc-js";
import {
  byteLengthOf,
  type OutgoingMessage,
  type OutgoingStream,
  type StreamEvents,
  type StreamStatus,
  withoutLeases,
} from "@varve/runtime";
import { type TlsFailure, tlsFailure, toStatus } from "../trailers.ts";
import { UnsentBytes } from "../unsent-bytes.ts";
import { describeGrpcFailure } from "./failure-text.ts";

export interface GrpcOutgoingStreamOptions {
  /** The cause of the connection's latest TLS failure, if any. */
  lastTlsFailure(): TlsFailure | undefined;
  /**
   * Called just before the `closed` event.
   * @param isClosedByClient whether the client may have sent the last frame.
   */
  onClosed(stream: GrpcOutgoingStream, isClosedByClient: boolean): void;
}

export class GrpcOutgoingStream implements OutgoingStream {
  readonly #call: ClientDuplexStream<OutgoingMessage, Uint8Array>;
  readonly #events: StreamEvents;
  readonly #options: GrpcOutgoingStreamOptions;
  readonly #unsent = new UnsentBytes(() => this.#notifyWritable());
  #state: "open" | "half-closed" | "cancelled" | "closed" = "open";
  /** Whether the call looks unary: the client half-closed it before any response arrived. */
  #isUnary = false;
  #hasResponse = false;
  /** The final status, while messages that came before it are still to be delivered. */
  #status: StreamStatus | undefined;

  constructor(
    call: ClientDuplexStream<OutgoingMessage, Uint8Array>,
    events: StreamEvents,
    options: GrpcOutgoingStreamOptions,
  ) {
    this.#call = call;
    this.#events = events;
    this.#options = options;
    call.on("data", (message: Uint8Array) => this.#receive(message));
    call.on("end", () => this.#end());
    call.on("status", (status) => this.#finish(status));
    // The "status" event follows with the same information.
    call.on("error", () => {});
  }

  write(message: OutgoingMessage): boolean {
    if (this.#state !== "open") return true;
    this.#call.write(withoutLeases(message), this.#unsent.sent);
    return this.#unsent.add(byteLengthOf(message));
  }

  end(): void {
    if (this.#state !== "open") return;
    this.#state = "half-closed";
    this.#isUnary = !this.#hasResponse;
    this.#call.end();
  }

  pause(): void {
    this.#call.pause();
  }

  resume(): void {
    this.#call.resume();
  }

  cancel(): void {
    if (this.#state === "cancelled" || this.#state === "closed") return;
    this.#state = "cancelled";
    this.#call.cancel();
  }

  #receive(message: Uint8Array): void {
    this.#hasResponse = true;
    if (this.#state === "open" || this.#state === "half-closed") this.#events.message(message);
  }

  #notifyWritable(): void {
    if (this.#state === "open") this.#events.room();
  }

  #end(): void {
    if (this.#state === "cancelled" || this.#state === "closed") return;
    this.#events.ended();
    if (this.#status !== undefined) this.#close(this.#status);
  }

  #finish(grpcStatus: StatusObject): void {
    const status = this.#toStatus(grpcStatus);
    // "end" fires only after all messages are read, but a paused owner must still learn of a
    // failure.
    const waits = this.#state !== "cancelled" && (status.status === "OK" || !this.#call.isPaused());
    if (waits) this.#status = status;
    else this.#close(status);
  }

  #toStatus({ code, details, metadata }: StatusObject): StreamStatus {
    const status = toStatus(code, details, (name) => metadata.get(name)[0]);
    if (status.status !== "UNAVAILABLE") return status;
    const cause = this.#options.lastTlsFailure();
    // grpc-js reports every failure to connect as UNAVAILABLE, and quotes the error.
    return cause !== undefined && details.includes(cause.message)
      ? tlsFailure(cause)
      : { ...status, ...describeGrpcFailure(details) };
  }

  #close(status: StreamStatus): void {
    if (this.#state === "closed") return;
    const isClosedByClient = !this.#isUnary || this.#state === "cancelled" || status.status !== "OK";
    this.#state = "closed";
    this.#options.onClosed(this, isClosedByClient);
    this.#events.closed(status);
  }
}

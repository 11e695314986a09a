// Server side of a unary call: reads one message and the half-close, then responds within a
// deadline.

import {
  byteLengthOf,
  type IncomingStream,
  type OutgoingMessage,
  partsOf,
  release,
  releaseAll,
  retain,
  type StreamStatus,
  type Timer,
} from "@varve/runtime";
import { unaryCallMsMax } from "../limits.ts";
import { errorStatus, failedStatus, okStatus } from "../wire/status.ts";
import { drainingStatus, type ServedContext, type ServedStream } from "./served-stream.ts";
import type { ServedMethod } from "./transport-metrics.ts";

/**
 * Handles a unary call. Returns the encoded response, whose reference-counted parts the call releases, or a
 * failure status. A thrown `ClusterError` becomes a status.
 */
export type UnaryHandler = (
  request: Uint8Array,
  signal: AbortSignal,
) => OutgoingMessage | StreamStatus | Promise<OutgoingMessage | StreamStatus>;

export type CallContext = Pick<ServedContext, "clock" | "metrics" | "callBytesMax">;

/** The abort reason of a call that has ended. It is built once, since its stack trace costs more than a short call. */
const callEnded = new DOMException("This operation was aborted", "AbortError");

export class UnaryCall implements ServedStream {
  /** If set before the first message, the handler only borrows the request until it settles. */
  borrowsMessages = false;
  /** Whether `drain` also ends the call while it runs. */
  endsAtDrain = false;
  readonly #stream: IncomingStream;
  readonly #context: CallContext;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #labels: { readonly method: ServedMethod };
  readonly #handler: UnaryHandler;
  readonly #abort = new AbortController();
  readonly #deadline: Timer;
  #state: "open" | "running" | "finished" = "open";
  #request: Uint8Array | undefined;

  constructor(
    stream: IncomingStream,
    context: CallContext,
    onClosed: (stream: ServedStream) => void,
    method: ServedMethod,
    handler: UnaryHandler,
  ) {
    this.#stream = stream;
    this.#context = context;
    this.#onClosed = onClosed;
    this.#labels = { method };
    this.#handler = handler;
    this.#deadline = context.clock.setTimer(unaryCallMsMax, () => {
      this.finish(
        failedStatus(
          "REQUEST_TIMED_OUT",
          `no response within ${unaryCallMsMax} ms; whether the call took effect is unknown`,
        ),
      );
    });
  }

  message(bytes: Uint8Array): void {
    if (this.#state !== "open") return;
    this.#context.metrics.receivedBytes.add(bytes.length, this.#labels);
    if (this.#request !== undefined) {
      this.#reject("a unary call must have exactly one message");
    } else if (bytes.length > this.#context.callBytesMax) {
      this.#reject(`the request has ${bytes.length} bytes, the limit is ${this.#context.callBytesMax}`);
    } else {
      retain(bytes);
      this.#request = bytes;
    }
  }

  /** Ignores the event that the transport is writable again, since a single response needs no backpressure. */
  room(): void {}

  ended(): void {
    if (this.#state !== "open") return;
    if (this.#request === undefined) {
      this.#reject("the call ended without a request");
      return;
    }
    this.#state = "running";
    this.#context.metrics.requests.add(1, this.#labels);
    void this.#run(this.#request);
  }

  closed(): void {
    if (this.#state !== "finished") this.#end();
    this.#onClosed(this);
  }

  /** Closes the call if it still awaits its request. A running call completes, unless it `endsAtDrain`. */
  drain(status: StreamStatus = drainingStatus): void {
    if (this.#state === "open" || this.endsAtDrain) this.finish(status);
  }

  /** Ignores the periodic check for idle and stalled streams, since the call's deadline covers both. */
  sweep(): void {}

  /**
   * Runs the handler, and sends its response. Rejects only with invariant and corruption errors, which must end
   * the process.
   */
  async #run(request: Uint8Array): Promise<void> {
    try {
      const response = await this.#handler(request, this.#abort.signal);
      if ("status" in response) return this.finish(response);
      if (this.#state === "running") {
        this.#context.metrics.sentBytes.add(byteLengthOf(response), this.#labels);
        this.#stream.write(response);
      }
      releaseAll(partsOf(response));
      this.finish(okStatus);
    } catch (error) {
      this.finish(errorStatus(error));
    } finally {
      release(request);
    }
  }

  #reject(message: string): void {
    this.#context.metrics.rejections.add(1, { reason: "malformed" });
    this.finish(failedStatus("INVALID_REQUEST", message));
  }

  protected finish(status: StreamStatus): void {
    if (this.#state === "finished") return;
    this.#end();
    this.#stream.finish(status);
  }

  #end(): void {
    this.#state = "finished";
    this.#deadline.cancel();
    this.#abort.abort(callEnded);
  }
}

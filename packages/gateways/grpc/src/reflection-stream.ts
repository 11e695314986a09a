// A ServerReflectionInfo stream: one response per request, as fast as the client reads them.

import type { IncomingStream, StreamStatus } from "@varve/runtime";
import {
  drainingStatus,
  errorStatus,
  failedStatus,
  okStatus,
  type ServedContext,
  type ServedStream,
} from "@varve/transport-grpc";
import { streamUnsentBytesMax } from "./limits.ts";
import type { Reflection } from "./reflection.ts";

const labels = { method: "reflection" } as const;

export class ReflectionStream implements ServedStream {
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #reflection: Reflection;
  #lastRequestMs: number;

  constructor(
    stream: IncomingStream,
    context: ServedContext,
    onClosed: (stream: ServedStream) => void,
    reflection: Reflection,
  ) {
    this.#stream = stream;
    this.#context = context;
    this.#onClosed = onClosed;
    this.#reflection = reflection;
    this.#lastRequestMs = context.clock.monotonicMs();
    stream.limitUnsentBytes?.(streamUnsentBytesMax);
  }

  message(request: Uint8Array): void {
    const { clock, metrics } = this.#context;
    this.#lastRequestMs = clock.monotonicMs();
    metrics.receivedBytes.add(request.length, labels);
    try {
      const response = this.#reflection.respond(request);
      metrics.requests.add(1, labels);
      metrics.sentBytes.add(response.length, labels);
      if (!this.#stream.write(response)) this.#stream.pause();
    } catch (error) {
      metrics.rejections.add(1, { reason: "malformed" });
      this.#stream.finish(errorStatus(error));
    }
  }

  room(): void {
    this.#stream.resume();
  }

  ended(): void {
    this.#stream.finish(okStatus);
  }

  closed(): void {
    this.#onClosed(this);
  }

  drain(status: StreamStatus = drainingStatus): void {
    this.#stream.finish(status);
  }

  sweep(nowMs: number): void {
    const { streamIdleMsMax } = this.#context.limits;
    if (nowMs - this.#lastRequestMs < streamIdleMsMax) return;
    this.#stream.finish(failedStatus("REQUEST_TIMED_OUT", `the stream was idle for ${streamIdleMsMax} ms`));
  }
}

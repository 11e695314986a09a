// Server side of Acquire.

import type { AcquiredJobs, Outcome, QueueApi } from "@varve/api";
import type { IncomingStream, StreamStatus } from "@varve/runtime";
import { queueOperations } from "../operations/queues.ts";
import { UnaryCall } from "../server-streams/serve-unary.ts";
import type { ServedContext, ServedStream } from "../server-streams/served-stream.ts";
import { okStatus } from "../wire/status.ts";
import type { AcquireLimits } from "./acquire-limits.ts";
import { encodeAcquireResponse, releaseAcquired } from "./acquire-response.ts";

export class AcquireCall extends UnaryCall {
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #queues: QueueApi;
  readonly #limits: AcquireLimits;
  /** The size of the response, which counts as unsent until the stream closes. */
  #unsentBytes = 0;

  constructor(
    stream: IncomingStream,
    context: ServedContext,
    onClosed: (stream: ServedStream) => void,
    queues: QueueApi,
    limits: AcquireLimits,
  ) {
    super(stream, context, onClosed, "acquire", (bytes, signal) => this.#serve(bytes, signal));
    // The broker returns any jobs that it has chosen.
    this.endsAtDrain = true;
    this.#stream = stream;
    this.#context = context;
    this.#queues = queues;
    this.#limits = limits;
  }

  override closed(): void {
    this.#context.fetches.unsentBytes.held -= this.#unsentBytes;
    this.#unsentBytes = 0;
    super.closed();
  }

  /** Handles the acquire request, and writes the response itself, in several parts. */
  async #serve(bytes: Uint8Array, signal: AbortSignal): Promise<StreamStatus> {
    const { fetches, metrics } = this.#context;
    const request = {
      ...queueOperations.acquire.decodeRequest(bytes)[0],
      bytesMaxNow: this.#limits.bytesMaxNow,
      splitsBatches: true,
    };
    let outcomes: readonly Outcome<AcquiredJobs>[] = [];
    try {
      outcomes = await this.#limits.start(request, signal, (limited) => this.#queues.acquire(limited, signal));
    } finally {
      this.#limits.end(outcomes);
    }
    const { message, byteLength } = encodeAcquireResponse(outcomes);
    signal.throwIfAborted();
    this.#unsentBytes = byteLength;
    fetches.unsentBytes.held += byteLength;
    metrics.sentBytes.add(byteLength, { method: "acquire" });
    this.#stream.write(message);
    releaseAcquired(outcomes);
    return okStatus;
  }
}

// The produce stream of a node's own client to the broker of the same process: a call, with no encoding and no
// event loop turn in either direction. It applies no ACLs or quotas, since the node checks its callers itself.

import type { ClusterApi, ProduceRequest } from "@varve/api";
import { ClusterError, invariant } from "@varve/model";
import { type Clock, release, slabs } from "@varve/runtime";
import {
  type DataCallEvents,
  type ProduceCall,
  type ProduceDone,
  type TransportMetrics,
  toClusterError,
} from "@varve/transport-grpc";

/** The most bytes of in-process produce requests in flight, as for a gRPC stream. */
const windowBytes = 16_777_216;
/** After appending this many bytes, an in-process produce stream yields to the event loop. */
const turnBytes = 1_048_576;
const labels = { method: "produce" } as const;

export interface LocalProduceOptions {
  readonly clock: Clock;
  readonly broker: Pick<ClusterApi, "produce">;
  readonly metrics: Pick<TransportMetrics, "requests" | "receivedBytes">;
  /** False once the broker takes no more requests from clients. */
  isServing(): boolean;
}

export class LocalProduceCall implements ProduceCall {
  readonly uploadMsMax = 0;
  readonly #options: LocalProduceOptions;
  readonly #events: DataCallEvents;
  readonly #closed = new AbortController();
  readonly #pending = new Set<{ readonly done: ProduceDone }>();
  #state: "open" | "ending" | "closed" = "open";
  #pendingBytes = 0;
  #bytesSinceYield = 0;

  constructor(options: LocalProduceOptions, events: DataCallEvents) {
    this.#options = options;
    this.#events = events;
  }

  get isReady(): boolean {
    return this.#state === "open" && this.#pendingBytes < windowBytes && this.#bytesSinceYield < turnBytes;
  }

  get inFlight(): number {
    return this.#pending.size;
  }

  send(request: ProduceRequest, done: ProduceDone): void {
    invariant(this.isReady && request.acks !== "none", "a local produce call must be ready, and always responds");
    const { clock, broker, metrics, isServing } = this.#options;
    const pending = { done };
    this.#pending.add(pending);
    if (!isServing()) return this.#close(new ClusterError("NETWORK_EXCEPTION", "this node is not serving clients"));
    // The log stamps a batch in place and keeps it, while the producer may have to send the original again.
    const entries = request.entries.map((entry) => ({ ...entry, batch: copyOf(entry.batch) }));
    const bytes = entries.reduce((sum, { batch }) => sum + batch.length, 0);
    metrics.requests.add(1, labels);
    metrics.receivedBytes.add(bytes, labels);
    this.#pendingBytes += bytes;
    this.#bytesSinceYield += bytes;
    if (this.#bytesSinceYield >= turnBytes) clock.defer(() => this.#update(() => (this.#bytesSinceYield = 0)));
    const respond: ProduceDone = (outcome) => {
      if (this.#state === "closed") return;
      this.#pending.delete(pending);
      done(outcome);
      this.#update(() => (this.#pendingBytes -= bytes));
      if (this.#state === "ending") this.end();
    };
    // Invariant and corruption errors stay unhandled on purpose, to end the process.
    void broker.produce({ ...request, entries }, this.#closed.signal).then(respond, (error) => {
      const { code, message } = toClusterError(error);
      respond(entries.map(() => ({ kind: "failed", failure: { code, message } })));
    });
    for (const { batch } of entries) release(batch);
  }

  end(): void {
    if (this.#state === "open") this.#state = "ending";
    if (this.#pending.size === 0) this.#close(undefined);
  }

  cancel(): void {
    this.#close(new ClusterError("NETWORK_EXCEPTION", "the local produce call was cancelled"));
  }

  /** Runs `change`, and tells the client if the stream has become ready for more requests. */
  #update(change: () => void): void {
    const wasReady = this.isReady;
    change();
    if (!wasReady && this.isReady) this.#events.ready();
  }

  #close(error: ClusterError | undefined): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#closed.abort();
    this.#options.clock.defer(() => {
      for (const { done } of this.#pending) done(error!);
      this.#pending.clear();
      this.#events.closed(error);
    });
  }
}

function copyOf(batch: Uint8Array): Uint8Array {
  const copy = slabs.take(batch.length);
  copy.set(batch);
  return copy;
}

// Produce load generator with prebuilt batches: closed loop (fixed concurrency) or open loop (fixed
// rate).

import type { Acks, ProduceRequest, ProduceResult } from "@varve/api";
import { OpenLoop } from "@varve/cli/load";
import type { ClusterError, PartitionId } from "@varve/model";
import type { LoadCounts } from "./measure-load.ts";

export interface ProduceStream {
  readonly isReady: boolean;
  /** `done` is called once, with a result per entry or an error. */
  send(request: ProduceRequest, done: (outcome: readonly ProduceResult[] | ClusterError) => void): void;
}

export interface ProduceLoadOptions {
  /** Written round-robin. */
  readonly partitions: readonly PartitionId[];
  readonly batch: Uint8Array;
  readonly recordCount: number;
  readonly acks: Acks;
  readonly timeoutMs: number;
  /** The maximum number of requests in flight. */
  readonly depth: number;
  /** The open-loop request rate. Omit for a closed loop. */
  readonly perSecond?: number;
}

const openLoopTickMs = 1;

export class ProduceLoad {
  readonly #stream: ProduceStream;
  readonly #options: ProduceLoadOptions;
  readonly #counts: LoadCounts;
  readonly #requests: readonly ProduceRequest[];
  #inFlight = 0;
  #next = 0;
  #schedule: OpenLoop | undefined;
  #ticks: NodeJS.Timeout | undefined;
  #isRunning = false;

  constructor(stream: ProduceStream, options: ProduceLoadOptions, counts: LoadCounts) {
    this.#stream = stream;
    this.#options = options;
    this.#counts = counts;
    const { acks, timeoutMs, batch } = options;
    this.#requests = options.partitions.map((id) => ({
      acks,
      timeoutMs,
      entries: [{ id, leaderEpoch: undefined, batch }],
    }));
  }

  start(): void {
    this.#isRunning = true;
    const { perSecond } = this.#options;
    if (perSecond !== undefined) {
      this.#schedule = new OpenLoop(performance.now(), perSecond);
      this.#ticks = setInterval(() => this.pump(), openLoopTickMs);
    }
    this.pump();
  }

  stop(): void {
    this.#isRunning = false;
    clearInterval(this.#ticks);
  }

  /** Sends due requests. The owner must call this when the stream becomes ready. */
  pump(): void {
    while (this.#isRunning && this.#inFlight < this.#options.depth && this.#stream.isReady) {
      const sinceMs = this.#schedule === undefined ? performance.now() : this.#schedule.take(performance.now());
      if (sinceMs === undefined) return;
      this.#send(sinceMs);
    }
  }

  #send(sinceMs: number): void {
    const request = this.#requests[this.#next]!;
    this.#next = (this.#next + 1) % this.#requests.length;
    this.#inFlight += 1;
    this.#stream.send(request, (outcome) => {
      this.#inFlight -= 1;
      this.#onResponse(sinceMs, outcome);
      this.pump();
    });
  }

  #onResponse(sinceMs: number, outcome: readonly ProduceResult[] | ClusterError): void {
    // Errors from closing the stream after `stop` are not server failures.
    if (!this.#isRunning) return;
    const counts = this.#counts;
    const failure = outcome instanceof Error ? outcome : outcome.find((result) => result.kind === "failed")?.failure;
    if (failure !== undefined) {
      counts.fail(failure.message);
      this.#isRunning = false;
      return;
    }
    counts.ops += 1;
    counts.bytes += this.#options.batch.length;
    counts.records += this.#options.recordCount;
    counts.latencies.record((performance.now() - sinceMs) * 1_000);
  }
}

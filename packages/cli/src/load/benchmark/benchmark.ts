// Runs a workload through its phases, reports progress and detects stalls.

import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { ClusterError, type Varve } from "@varve/client";
import { anySignal } from "@varve/runtime";
import type { LatencySummary } from "../latency-histogram.ts";
import { OpenLoop } from "../open-loop.ts";
import { Traffic } from "./traffic.ts";
import {
  type BenchmarkProgress,
  type BenchmarkResult,
  type Phase,
  retainedRecordsMax,
  type Workload,
} from "./workload.ts";

const pollMs = 20;
const progressMs = 1_000;

export interface BenchmarkOptions {
  /**
   * The clients that generate the load, at least one. The caller closes them, and with them the benchmark's
   * producers.
   */
  readonly clients: readonly Varve[];
  /** An empty topic, whose records the benchmark may delete. */
  readonly topic: string;
  readonly workload: Workload;
  readonly signal: AbortSignal;
  /** Receives the benchmark's progress once a second. */
  readonly onProgress: (progress: BenchmarkProgress) => void;
}

export class Benchmark {
  readonly #options: BenchmarkOptions;
  readonly #stop = new AbortController();
  readonly #signal: AbortSignal;
  readonly #traffic: Traffic;
  readonly #fail = (error: unknown): void => this.#stop.abort(error);

  constructor(options: BenchmarkOptions) {
    this.#options = options;
    this.#signal = anySignal([options.signal, this.#stop.signal]);
    setMaxListeners(0, this.#signal);
    this.#traffic = new Traffic(options.topic, options.workload, this.#signal, this.#fail);
  }

  /**
   * Runs the benchmark, and returns its measurements.
   * @throws {ClusterError} the first failure, or REQUEST_TIMED_OUT on a stall; the signal's reason.
   */
  async run(): Promise<BenchmarkResult> {
    const { clients, topic, workload } = this.#options;
    try {
      // Connects each client to the leaders before anything is timed.
      await Promise.all(clients.map(({ admin }) => admin.listOffsets(topic, "latest", { signal: this.#signal })));
      return await (workload.mode === "consume" ? this.#readBacklog() : this.#write());
    } finally {
      this.#stop.abort();
    }
  }

  async #write(): Promise<BenchmarkResult> {
    const { clients, workload } = this.#options;
    const { mode, rate, partitions } = workload;
    const traffic = this.#traffic;
    if (mode === "e2e") {
      const shares = Map.groupBy(new Array(partitions).keys(), (partition) => clients[partition % clients.length]!);
      for (const [client, share] of shares) traffic.tail(client, share).catch(this.#fail);
    }
    traffic.trim(clients[0]!.admin).catch(this.#fail);
    traffic.produce(clients, rate === undefined ? undefined : new OpenLoop(performance.now(), rate)).catch(this.#fail);
    const completed = () => (mode === "e2e" ? traffic.received : traffic.acked);
    const result = await this.#measure(completed);
    // The slowest records are still in flight, and belong in the percentiles.
    await this.#drain(completed);
    return { ...result, latencyMicros: this.#latency() };
  }

  async #readBacklog(): Promise<BenchmarkResult> {
    const { clients, workload } = this.#options;
    const traffic = this.#traffic;
    const acked = () => traffic.acked;
    traffic.sentMax = retainedRecordsMax(workload);
    traffic.produce(clients, undefined).catch(this.#fail);
    await this.#phase(
      "fill",
      acked,
      (elapsedMs) => traffic.sent === traffic.sentMax || (elapsedMs >= workload.durationMs && acked() > 0),
    );
    await this.#drain(acked);
    for (const client of clients) traffic.reread(client).catch(this.#fail);
    return this.#measure(() => traffic.received);
  }

  async #measure(completed: () => number): Promise<BenchmarkResult> {
    const { warmupMs, durationMs } = this.#options.workload;
    await this.#phase("warmup", completed, (elapsedMs) => elapsedMs >= warmupMs);
    this.#traffic.latencies.clear();
    const before = completed();
    return this.#phase("measure", completed, (elapsedMs) => elapsedMs >= durationMs && completed() > before);
  }

  async #drain(completed: () => number): Promise<void> {
    this.#traffic.sentMax = this.#traffic.sent;
    await this.#phase("drain", completed, () => completed() >= this.#traffic.sent);
  }

  async #phase(
    phase: Phase,
    completed: () => number,
    isOver: (elapsedMs: number) => boolean,
  ): Promise<BenchmarkResult> {
    const { timeoutMs, lingerMs, rate } = this.#options.workload;
    const stallMs = timeoutMs + lingerMs + (rate === undefined ? 0 : 1_000 / rate);
    const startMs = performance.now();
    const before = completed();
    let last = { records: 0, elapsedMs: 0 };
    let reportedMs = 0;
    for (; ; await sleep(pollMs)) {
      this.#signal.throwIfAborted();
      const elapsedMs = performance.now() - startMs;
      const records = completed() - before;
      const result = () => ({ seconds: elapsedMs / 1_000, records, latencyMicros: this.#latency() });
      if (isOver(elapsedMs)) return result();
      if (records > last.records) last = { records, elapsedMs };
      if (elapsedMs - last.elapsedMs > stallMs) {
        throw new ClusterError(
          "REQUEST_TIMED_OUT",
          `no record was delivered for ${timeoutMs} ms; is a broker down, or its disk full?`,
        );
      }
      if (elapsedMs - reportedMs < progressMs) continue;
      reportedMs = elapsedMs - (elapsedMs % progressMs);
      this.#options.onProgress({ phase, ...result() });
    }
  }

  #latency(): LatencySummary | undefined {
    const { latencies } = this.#traffic;
    return latencies.count > 0 ? latencies.summary() : undefined;
  }
}

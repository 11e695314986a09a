// Runs a workload through its phases, reports progress and detects stalls.

import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { type Admin, ClusterError, type GroupConsumer, type Varve } from "@varve/client";
import { anySignal } from "@varve/runtime";
import type { LatencySummary } from "../latency-histogram.ts";
import { startLoadMeter } from "./load-meter.ts";
import { Traffic } from "./traffic.ts";
import {
  type BenchmarkProgress,
  type BenchmarkResult,
  type Measurement,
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
  /** Reads sizes and load. It belongs to another client, so that its calls do not wait behind records. */
  readonly admin: Admin;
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
  #members: readonly GroupConsumer[] = [];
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
      // Only an empty group can be deleted.
      await Promise.allSettled(this.#members.map(({ closed }) => closed));
    }
  }

  async #write(): Promise<BenchmarkResult> {
    const { clients, admin, workload } = this.#options;
    const { mode, partitions } = workload;
    const traffic = this.#traffic;
    if (workload.group) await this.#joinGroup();
    else if (mode === "e2e") {
      const shares = Map.groupBy(new Array(partitions).keys(), (partition) => clients[partition % clients.length]!);
      for (const [client, share] of shares) traffic.tail(client, share).catch(this.#fail);
    }
    traffic.trim(admin).catch(this.#fail);
    traffic.startSchedule();
    traffic.produce(clients).catch(this.#fail);
    return this.#measure(() => (mode === "e2e" ? traffic.received : traffic.acked));
  }

  /** Waits until the members share all partitions evenly, so that no rebalance is timed. */
  async #joinGroup(): Promise<void> {
    const { clients, topic, workload } = this.#options;
    const options = { group: topic, from: "earliest", signal: this.#signal } as const;
    this.#members = clients.map((client) => client.consume(topic, options));
    for (const member of this.#members) this.#traffic.time(member.batches()).catch(this.#fail);
    const isEven = () => {
      const counts = this.#members.map(({ assignment }) => assignment.length);
      const total = counts.reduce((sum, count) => sum + count);
      return total === workload.partitions && Math.max(...counts) - Math.min(...counts) <= 1;
    };
    await this.#phase("join", () => 0, isEven);
  }

  async #readBacklog(): Promise<BenchmarkResult> {
    const { clients, workload } = this.#options;
    const traffic = this.#traffic;
    const acked = () => traffic.acked;
    traffic.sentMax = retainedRecordsMax(workload);
    traffic.produce(clients).catch(this.#fail);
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
    const { admin, workload } = this.#options;
    const { mode, warmupMs, durationMs } = workload;
    const traffic = this.#traffic;
    await this.#phase("warmup", completed, (elapsedMs) => elapsedMs >= warmupMs);
    const endLoadMeter = await startLoadMeter(admin, this.#signal);
    traffic.startSchedule();
    traffic.latencies.clear();
    const before = completed();
    const isOver = (elapsedMs: number) => elapsedMs >= durationMs && completed() > before;
    const measured = await this.#phase("measure", completed, isOver);
    // The slowest records are still in flight, and belong in the percentiles.
    const [load] = await Promise.all([endLoadMeter(), mode !== "consume" && this.#drain(completed)]);
    const storedBytesPerRecord = await traffic.storedBytesPerRecord(admin);
    return { ...measured, latencyMicros: this.#latency(), storedBytesPerRecord, load };
  }

  async #drain(completed: () => number): Promise<void> {
    this.#traffic.stop();
    await this.#phase("drain", completed, () => completed() >= this.#traffic.sent);
  }

  async #phase(phase: Phase, completed: () => number, isOver: (elapsedMs: number) => boolean): Promise<Measurement> {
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
        const stall = phase === "join" ? "the group was not assigned its partitions" : "no record was delivered";
        throw new ClusterError(
          "REQUEST_TIMED_OUT",
          `${stall} for ${timeoutMs} ms; is a broker down, or its disk full?`,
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

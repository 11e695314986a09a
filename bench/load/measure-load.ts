// Measures a running load over an interval: throughput, latency, and client and server CPU time.

import { setTimeout as delay } from "node:timers/promises";
import { LatencyHistogram, type LatencySummary } from "@varve/cli/load";
import { cpuSeconds } from "./proc.ts";

/** Counters that a load generator updates. */
export class LoadCounts {
  ops = 0;
  bytes = 0;
  records = 0;
  failures = 0;
  firstFailure: string | undefined;
  readonly latencies: LatencyHistogram = new LatencyHistogram();

  fail(why: string): void {
    this.failures += 1;
    this.firstFailure ??= why;
  }
}

export interface MeasureOptions {
  readonly warmupSeconds: number;
  readonly seconds: number;
  /** Their CPU times are summed. The current process counts as the client. */
  readonly serverPids: readonly number[];
}

export interface LoadFigures {
  /** The length of the measured interval. */
  readonly seconds: number;
  readonly ops: number;
  readonly opsPerSecond: number;
  readonly bytesPerSecond: number;
  readonly recordsPerSecond: number;
  readonly serverCpuSeconds: number;
  readonly serverCpuSecondsPerGb: number;
  readonly serverCpuSecondsPerMillionRecords: number;
  readonly clientCpuSeconds: number;
  readonly clientCpuSecondsPerGb: number;
  /** Absent if the load records no latencies. */
  readonly latencyMicros?: LatencySummary;
}

/** How often `bytesMax` is checked. */
const pollMs = 20;

/**
 * @param bytesMax ends the measurement early once the load has transferred this much.
 * @throws {Error} if an operation failed or none completed.
 */
export async function measureLoad(
  counts: LoadCounts,
  { warmupSeconds, seconds, serverPids }: MeasureOptions,
  bytesMax?: number,
): Promise<LoadFigures> {
  await delay(warmupSeconds * 1_000);
  counts.latencies.clear();
  const { ops, bytes, records } = counts;
  const serverCpuSeconds = () => serverPids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const before = {
    ops,
    bytes,
    records,
    server: serverCpuSeconds(),
    client: cpuSeconds(process.pid),
    atMs: performance.now(),
  };
  if (bytesMax === undefined) await delay(seconds * 1_000);
  else while (counts.bytes < bytesMax && performance.now() < before.atMs + seconds * 1_000) await delay(pollMs);
  const counted = (performance.now() - before.atMs) / 1_000;
  const done = {
    ops: counts.ops - before.ops,
    bytes: counts.bytes - before.bytes,
    records: counts.records - before.records,
  };
  const server = serverCpuSeconds() - before.server;
  const client = cpuSeconds(process.pid) - before.client;
  if (counts.failures > 0)
    throw new Error(`${counts.failures} operations failed, the first with: ${counts.firstFailure}`);
  if (done.ops === 0) throw new Error(`no operation was done in ${counted.toFixed(1)} s`);
  return {
    seconds: counted,
    ops: done.ops,
    opsPerSecond: done.ops / counted,
    bytesPerSecond: done.bytes / counted,
    recordsPerSecond: done.records / counted,
    serverCpuSeconds: server,
    serverCpuSecondsPerGb: server / (done.bytes / 1e9),
    serverCpuSecondsPerMillionRecords: server / (done.records / 1e6),
    clientCpuSeconds: client,
    clientCpuSecondsPerGb: client / (done.bytes / 1e9),
    ...(counts.latencies.count > 0 ? { latencyMicros: counts.latencies.summary() } : {}),
  };
}

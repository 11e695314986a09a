// Measures a baseline's throughput, latency, and client and server CPU time.

import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import type { BareLoop, BareOptions, BareResult } from "./protocol.ts";

/** USER_HZ, the unit of the CPU times in /proc/PID/stat. */
const ticksPerSecond = 100;

/** User and system time of a process, all threads. */
export function cpuSeconds(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  // The second field is the program name in parentheses, which may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond;
}

export class Meter {
  readonly #loop: BareLoop;
  readonly #options: BareOptions;
  /** The loop increments `ops` and `bytes`. */
  ops = 0;
  bytes = 0;
  readonly #latencies: number[] = [];
  #isCounting = false;

  constructor(loop: BareLoop, options: BareOptions) {
    this.#loop = loop;
    this.#options = options;
  }

  latency(micros: number): void {
    if (this.#isCounting) this.#latencies.push(micros);
  }

  /** Waits out the warm-up and measures one interval. The loop must already be running. */
  async measure(...serverPids: readonly number[]): Promise<BareResult> {
    const serverSeconds = () => serverPids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
    await delay(this.#options.warmupSeconds * 1_000);
    const before = {
      ops: this.ops,
      bytes: this.bytes,
      atMs: performance.now(),
      server: serverSeconds(),
      client: cpuSeconds(process.pid),
    };
    this.#isCounting = true;
    await delay(this.#options.seconds * 1_000);
    const seconds = (performance.now() - before.atMs) / 1_000;
    const ops = this.ops - before.ops;
    const bytes = this.bytes - before.bytes;
    const serverCpuSeconds = serverSeconds() - before.server;
    const clientCpuSeconds = cpuSeconds(process.pid) - before.client;
    return {
      loop: this.#loop,
      options: this.#options,
      seconds,
      ops,
      opsPerSecond: ops / seconds,
      bytesPerSecond: bytes / seconds,
      serverCpuSeconds,
      serverCpuSecondsPerGb: serverCpuSeconds / (bytes / 1e9),
      clientCpuSeconds,
      clientCpuSecondsPerGb: clientCpuSeconds / (bytes / 1e9),
      ...(this.#latencies.length > 0 ? { latencyMicros: percentiles(this.#latencies) } : {}),
    };
  }
}

/** @param samples at least one. */
export function percentiles(samples: readonly number[]): NonNullable<BareResult["latencyMicros"]> {
  const sorted = samples.toSorted((one, other) => one - other);
  const at = (share: number) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
  return { p50: at(0.5), p90: at(0.9), p99: at(0.99), max: at(1) };
}

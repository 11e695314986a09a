// Loads count-probe.ts into servers, and reads what it has counted.

import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { retry } from "../broker-process.ts";

/** A process's totals since its start. */
export interface ProbedCounts {
  readonly promises: number;
  readonly timers: number;
  readonly turns: number;
  /** Calls of JavaScript functions, including Node's own, since `startCountingCalls`. */
  readonly calls: number;
  /** Allocated on the heap. */
  readonly bytes: number;
  /** Allocated outside the heap. Complete only with Node's `--single-threaded-gc`, as is `collectorMicros`. */
  readonly bufferBytes: number;
  readonly collectorMicros: number;
  readonly cpuMicros: number;
  /** The heap and buffers in use. With `--expose-gc`, the probe collects the garbage first. */
  readonly liveBytes: number;
  /** The calls since the previous reading, by the function's name, script and position. */
  readonly callsByFunction: Readonly<Record<string, number>>;
}

export const probeFlags: readonly string[] = ["--import", new URL("count-probe.ts", import.meta.url).href];

/**
 * @param directory where the probes leave their readings.
 * @param countsCallbacks whether to count promises and timers, which costs CPU time.
 */
export function probeEnvironment(directory: string, countsCallbacks = true): Readonly<Record<string, string>> {
  return { BENCH_COUNTS_DIRECTORY: directory, BENCH_COUNTS_CALLBACKS: String(countsCallbacks) };
}

/** Makes a process count its function calls. It runs no optimized code from then on. */
export function startCountingCalls(pid: number): void {
  process.kill(pid, "SIGURG");
}

export async function readCounts(directory: string, pid: number): Promise<ProbedCounts> {
  const file = join(directory, `varve-counts-${pid}.json`);
  process.kill(pid, "SIGUSR2");
  const text = await retry(() => readFile(file, "utf8"));
  await rm(file);
  return JSON.parse(text);
}

// Counts what this process has used. A broker preloads it, and writes the counts to a file on SIGUSR2.

import { renameSync, writeFileSync } from "node:fs";
import { constants, PerformanceObserver } from "node:perf_hooks";
import { setTimeout as delay } from "node:timers/promises";
import { getHeapSpaceStatistics } from "node:v8";

export interface Usage {
  readonly cpuMs: number;
  readonly youngCollections: number;
  readonly fullCollections: number;
  readonly pageFaults: number;
  /** The size of V8's old generation, which includes garbage until a full collection. */
  readonly oldGenerationMb: number;
  readonly residentMb: number;
  readonly peakResidentMb: number;
}

/** The usage of one run, with the amount of work in its load's unit. */
export interface Measurement extends Usage {
  readonly work: number;
}

const collections = { youngCollections: 0, fullCollections: 0 };

new PerformanceObserver((list) => {
  for (const entry of list.getEntries()) {
    const { kind } = (entry as unknown as { detail: { kind: number } }).detail;
    if (kind === constants.NODE_PERFORMANCE_GC_MINOR) collections.youngCollections += 1;
    if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) collections.fullCollections += 1;
  }
}).observe({ entryTypes: ["gc"] });

export function usage(): Usage {
  const { userCPUTime, systemCPUTime, minorPageFault, maxRSS } = process.resourceUsage();
  const memory = { residentMb: process.memoryUsage.rss() / 1e6, peakResidentMb: (maxRSS * 1_024) / 1e6 };
  const old = getHeapSpaceStatistics().find(({ space_name }) => space_name === "old_space")!;
  const heap = { ...collections, oldGenerationMb: old.space_used_size / 1e6 };
  return { cpuMs: (userCPUTime + systemCPUTime) / 1_000, pageFaults: minorPageFault, ...heap, ...memory };
}

/** The counters' growth, with the sizes of `after`. */
export function usedBetween(before: Usage, after: Usage, work: number): Measurement {
  const counters = ["cpuMs", "youngCollections", "fullCollections", "pageFaults", "oldGenerationMb"] as const;
  return { ...after, ...Object.fromEntries(counters.map((name) => [name, after[name] - before[name]])), work };
}

const path = process.env.BENCH_USAGE_FILE;
let mustCollect = process.env.BENCH_COLLECTS_FIRST === "true";
if (path !== undefined)
  process.on("SIGUSR2", async () => {
    if (mustCollect) gc!();
    mustCollect = false;
    // Collections are reported in a later turn.
    await delay(10);
    writeFileSync(`${path}.new`, JSON.stringify(usage()));
    renameSync(`${path}.new`, path);
  });

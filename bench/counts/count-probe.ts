// Preloaded into a broker. On SIGUSR2 it writes what the process has counted to a file, which probed-counts.ts reads.

import { createHook } from "node:async_hooks";
import { renameSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";
import { GCProfiler, getHeapStatistics, promiseHooks } from "node:v8";
import type { ProbedCounts } from "./probed-counts.ts";

const path = `${process.env.BENCH_COUNTS_DIRECTORY}/varve-counts-${process.pid}.json`;
let calls = 0;
let promises = 0;
let timers = 0;

const timerHook = {
  init(_: number, type: string): void {
    if (type === "Timeout") timers += 1;
  },
  trackPromises: false,
};
// The hooks cost CPU time, which would lower the collector's share.
if (process.env.BENCH_COUNTS_CALLBACKS === "true") {
  promiseHooks.onInit(() => {
    promises += 1;
  });
  createHook(timerHook).enable();
}

let inspector: Session | undefined;

// From this signal on, V8 counts calls. It then runs no optimized code, which changes all other costs.
process.on("SIGURG", () => {
  inspector = new Session();
  inspector.connect();
  inspector.post("Profiler.enable");
  inspector.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
});

/** Returns the calls of each function since the last reading, and adds them to `calls`. */
function takeCalls(): Record<string, number> {
  const callsByFunction: Record<string, number> = {};
  // A session of the same thread responds synchronously.
  inspector?.post("Profiler.takePreciseCoverage", (error, { result }) => {
    if (error !== null) throw error;
    for (const { url, functions } of result) {
      if (url === import.meta.url || url.includes("async_hooks")) continue;
      for (const { functionName, ranges } of functions) {
        const { count, startOffset } = ranges[0]!;
        if (count > 0) callsByFunction[`${functionName} ${url}:${startOffset}`] = count;
        calls += count;
      }
    }
  });
  return callsByFunction;
}

let bytes = 0;
let usedBytes = 0;
let freedBufferBytes = 0;
let collectorMicros = 0;
let collections = new GCProfiler();
collections.start();

// The broker also frees buffers without a collection, by detaching them.
const { transfer } = ArrayBuffer.prototype;
ArrayBuffer.prototype.transfer = function (this: ArrayBuffer, length?: number): ArrayBuffer {
  if (length === 0) freedBufferBytes += this.byteLength;
  return transfer.call(this, length);
};

/** Adds the growth of the heap between its collections. That agrees with V8's sampling profiler. */
function countAllocations(): void {
  const endBytes = getHeapStatistics().used_heap_size;
  for (const { beforeGC, afterGC, cost } of collections.stop().statistics) {
    collectorMicros += cost;
    freedBufferBytes += beforeGC.heapStatistics.externalMemory - afterGC.heapStatistics.externalMemory;
    bytes += beforeGC.heapStatistics.usedHeapSize - usedBytes;
    usedBytes = afterGC.heapStatistics.usedHeapSize;
  }
  bytes += endBytes - usedBytes;
}

function resumeCountingAllocations(): void {
  collections = new GCProfiler();
  collections.start();
  usedBytes = getHeapStatistics().used_heap_size;
}

process.on("SIGUSR2", () => {
  // Buffers are freed in the background, and the second collection waits for that.
  globalThis.gc?.();
  globalThis.gc?.();
  countAllocations();
  const { heapUsed, external } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  const costs = { bufferBytes: freedBufferBytes + external, collectorMicros, cpuMicros: user + system };
  const callsByFunction = takeCalls();
  const events = { promises, timers, turns: performance.nodeTiming.uvMetricsInfo.loopCount, calls };
  const counts: ProbedCounts = { ...events, bytes, ...costs, liveBytes: heapUsed + external, callsByFunction };
  writeFileSync(`${path}.new`, JSON.stringify(counts));
  renameSync(`${path}.new`, path);
  resumeCountingAllocations();
});

// Preloaded into a broker. On SIGUSR2 it writes what the process has counted to the file that BENCH_COUNTS_FILE names.

import { createHook } from "node:async_hooks";
import { renameSync, writeFileSync } from "node:fs";
import { GCProfiler, getHeapStatistics, promiseHooks } from "node:v8";

const path = process.env.BENCH_COUNTS_FILE!;
let promises = 0;
let timers = 0;

promiseHooks.onInit(() => {
  promises += 1;
});
const timerHook = {
  init(_: number, type: string): void {
    if (type === "Timeout") timers += 1;
  },
  trackPromises: false,
};
createHook(timerHook).enable();

let bytes = 0;
let usedBytes = 0;
let collections = new GCProfiler();
collections.start();

/** Adds the growth of the heap between its collections. That agrees with V8's sampling profiler. */
function countAllocations(): void {
  const endBytes = getHeapStatistics().used_heap_size;
  for (const { beforeGC, afterGC } of collections.stop().statistics) {
    bytes += beforeGC.heapStatistics.usedHeapSize - usedBytes;
    usedBytes = afterGC.heapStatistics.usedHeapSize;
  }
  bytes += endBytes - usedBytes;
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
  writeFileSync(`${path}.new`, JSON.stringify({ promises, timers, bytes, liveBytes: heapUsed + external }));
  renameSync(`${path}.new`, path);
});

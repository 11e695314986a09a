// Preloaded into a broker. On SIGUSR2 it writes what the process has counted to the file that BENCH_COUNTS_FILE names.

import { createHook } from "node:async_hooks";
import { renameSync, writeFileSync } from "node:fs";
import { GCProfiler, getHeapStatistics, promiseHooks } from "node:v8";

const path = process.env.BENCH_COUNTS_FILE!;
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
  writeFileSync(`${path}.new`, JSON.stringify({ promises, timers, bytes, ...costs, liveBytes: heapUsed + external }));
  renameSync(`${path}.new`, path);
});

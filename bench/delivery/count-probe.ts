// Preloaded into a broker. On SIGUSR2 it writes what the process has counted to the file that BENCH_COUNTS_FILE names.

import { createHook } from "node:async_hooks";
import { renameSync, writeFileSync } from "node:fs";
import { getHeapStatistics, promiseHooks } from "node:v8";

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

process.on("SIGUSR2", () => {
  // Buffers are freed in the background, and the second collection waits for that.
  globalThis.gc?.();
  globalThis.gc?.();
  const { total_allocated_bytes: bytes } = getHeapStatistics() as unknown as Record<string, number>;
  const { heapUsed, external } = process.memoryUsage();
  writeFileSync(`${path}.new`, JSON.stringify({ promises, timers, bytes, liveBytes: heapUsed + external }));
  renameSync(`${path}.new`, path);
});

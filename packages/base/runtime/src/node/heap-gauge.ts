// Reads this process's heap and buffers for its memory budget.

import process from "node:process";
import type { HeapGauge } from "../state-memory.ts";
import { isNode } from "./engine.ts";
import { unbudgetedHeapBytes } from "./memory-capacity.ts";
import { collectIncrementally } from "./unsupported/incremental-collection.ts";

/** After a requested collection, the next one waits for this long, and for this many times its duration. */
const rest = { msMin: 1_000, durations: 10 };

/** The gauge for a node that has this process to itself. Undefined on other runtimes than Node. */
export function nodeHeapGauge(): HeapGauge | undefined {
  if (!isNode()) return undefined;
  const v8 = process.getBuiltinModule("node:v8");
  let nextCollectionMs = 0;
  return {
    read() {
      let heapBytes = -unbudgetedHeapBytes;
      // The young generation is mostly garbage, and does not count against the heap's limit.
      for (const { space_name, space_used_size } of v8.getHeapSpaceStatistics())
        if (!space_name.startsWith("new_")) heapBytes += space_used_size;
      return { heapBytes: Math.max(0, heapBytes), bufferBytes: process.memoryUsage().arrayBuffers };
    },
    collect() {
      const startMs = performance.now();
      if (startMs < nextCollectionMs) return;
      nextCollectionMs = Number.POSITIVE_INFINITY;
      void collectIncrementally().then(() => {
        const endMs = performance.now();
        nextCollectionMs = endMs + Math.max(rest.msMin, rest.durations * (endMs - startMs));
      });
    },
    watch(onCollected) {
      const { PerformanceObserver, constants } = process.getBuiltinModule("node:perf_hooks");
      const observer = new PerformanceObserver((list) => {
        const entries = list.getEntries() as { detail?: { kind?: number } }[];
        if (entries.some(({ detail }) => detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR)) onCollected();
      });
      observer.observe({ type: "gc" });
      return { [Symbol.dispose]: () => observer.disconnect() };
    },
  };
}

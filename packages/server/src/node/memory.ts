// Sizes the memory budget of a server that has its own process, and exports the size of its heap.

import type { MeasureCapacity, Metrics } from "@varve/runtime";
import { nodeMemoryCapacity, processMemoryLimits } from "@varve/runtime/node";

/**
 * Exports the heap's limit as a metric, and returns a function that measures the memory that a broker may use.
 * @param brokerCount the broker processes that share this node's container.
 * @param settingBytes the setting `memory.bytes`.
 */
export function measureMemory(metrics: Metrics, brokerCount: number, settingBytes: number): MeasureCapacity {
  const limits = processMemoryLimits(brokerCount, settingBytes);
  metrics.gauge(
    { name: "varve_heap_limit_bytes", help: "Limit of the JavaScript heap's old generation." },
    () => limits.heapBytes,
  );
  metrics.gauge(
    { name: "varve_heap_used_bytes", help: "JavaScript heap in use, including garbage." },
    () => process.getBuiltinModule("node:v8").getHeapStatistics().used_heap_size,
  );
  return nodeMemoryCapacity(limits);
}

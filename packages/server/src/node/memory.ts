// Sizes the memory budget of a server that has its own process, and exports the size of its heap.

import type { ServerConfig } from "@varve/model";
import { type MeasureCapacity, type Metrics, scaledLimit } from "@varve/runtime";
import { nodeMemoryCapacity, processMemoryLimits } from "@varve/runtime/node";
import { defaultInputLimits, type InputLimits, messageBytesMax } from "@varve/transport-grpc";

/** @param brokerCount the broker processes that share this node's container. */
export function measureMemory(metrics: Metrics, brokerCount: number): MeasureCapacity {
  const { heapBytes, totalBytes } = processMemoryLimits();
  metrics.gauge(
    { name: "varve_heap_limit_bytes", help: "Limit of the JavaScript heap's old generation." },
    () => heapBytes,
  );
  metrics.gauge(
    { name: "varve_heap_used_bytes", help: "JavaScript heap in use, including garbage." },
    () => process.getBuiltinModule("node:v8").getHeapStatistics().used_heap_size,
  );
  return nodeMemoryCapacity({ heapBytes, totalBytes: totalBytes / brokerCount });
}

/** The limits on a gRPC listener's input. They stay above the produce credit that the node grants. */
export function networkLimits(measure: MeasureCapacity, config: ServerConfig): InputLimits {
  const capacity = measure({ heapBytes: 0, bufferBytes: 0 });
  const creditBytes = config["memory.pool.bytes"] + messageBytesMax;
  const limit = (bytesMax: number) => Math.min(bytesMax, Math.max(creditBytes, scaledLimit(capacity, bytesMax)));
  return {
    partialMessageBytesMax: limit(defaultInputLimits.partialMessageBytesMax),
    pausedInputBytesMax: limit(defaultInputLimits.pausedInputBytesMax),
  };
}

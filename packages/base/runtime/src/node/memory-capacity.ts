// Derives a node's capacity for long-lived state from the limits of its heap and its container.

import process from "node:process";
import type { MeasureCapacity, MemoryCapacity, MemoryUse } from "../state-memory.ts";
import { isNode } from "./engine.ts";

const mebibyte = 1_048_576;
/** What a node without state needs for its code. */
const baseHeapBytes = 48 * mebibyte;
export const baseTotalBytes: number = 128 * mebibyte;
/** State may exceed its budget by a tenth, and V8 gives up on a heap that stays above 80% of its limit. */
const heapShare = 0.7;
/** The other half is for caches and requests in progress. See request-memory.ts. */
const totalShare = 0.5;
/** A node that has not measured for this long has stopped. */
const nodeIdleMsMax = 10_000;
/** The share that a node keeps however much the other nodes of its process hold. */
const nodeShareMin = 0.02;

/** The latest use of each node in this process. */
const nodes = new Map<MeasureCapacity, Required<MemoryUse> & { readonly atMs: number }>();

/** The part of a process's memory limits that state may fill. */
export function stateCapacity({ heapBytes, totalBytes }: MemoryCapacity): MemoryCapacity {
  const part = (limit: number, base: number, share: number) => Math.floor(Math.max(limit / 8, share * (limit - base)));
  return {
    heapBytes: part(heapBytes, baseHeapBytes, heapShare),
    totalBytes: part(totalBytes, baseTotalBytes, totalShare),
  };
}

/** V8 reports only the sum of both generations' limits, and long-lived state cannot use the young one. */
export function oldGenerationLimit(heapLimitBytes: number, flags: string): number {
  const mebibytes = Number([...flags.matchAll(/max.old.space.size=(\d+)/g)].at(-1)?.[1]);
  if (mebibytes > 0) return Math.min(heapLimitBytes, mebibytes * mebibyte);
  // The young generation's default limit depends on the version of Node, and is at most 192 MiB.
  return heapLimitBytes - Math.min(192 * mebibyte, Math.floor(heapLimitBytes / 8));
}

/**
 * The limits of this process's old generation, and of its container or else its machine.
 * @param processCount the processes that divide the container evenly.
 */
export function processMemoryLimits(processCount = 1): MemoryCapacity {
  const machineBytes = process.getBuiltinModule("node:os").totalmem();
  // Bun's heap has no fixed limit.
  if ("bun" in process.versions) return { heapBytes: machineBytes, totalBytes: machineBytes / processCount };
  const heapLimit = process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit;
  return {
    heapBytes: oldGenerationLimit(heapLimit, `${process.env.NODE_OPTIONS} ${process.execArgv}`),
    totalBytes: Math.min(machineBytes, (isNode() && process.constrainedMemory()) || machineBytes) / processCount,
  };
}

/** The port for one node. Nodes in one process share its capacity, first come, first served. */
export function nodeMemoryCapacity(limits: MemoryCapacity = processMemoryLimits()): MeasureCapacity {
  const whole = stateCapacity(limits);
  return function measure(use) {
    const atMs = performance.now();
    let { heapBytes, totalBytes } = whole;
    nodes.delete(measure);
    for (const [node, other] of nodes) {
      if (atMs - other.atMs > nodeIdleMsMax) {
        nodes.delete(node);
        continue;
      }
      heapBytes -= other.heapBytes;
      totalBytes -= other.heapBytes + other.bufferBytes;
    }
    nodes.set(measure, { ...use, atMs });
    return {
      heapBytes: Math.ceil(Math.max(heapBytes, nodeShareMin * whole.heapBytes)),
      totalBytes: Math.ceil(Math.max(totalBytes, nodeShareMin * whole.totalBytes)),
    };
  };
}

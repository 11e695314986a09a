// Derives a node's capacity for long-lived state from the limits of its heap and its container.

import process from "node:process";
import type { MeasureCapacity, MemoryCapacity, MemoryUse } from "../state-memory.ts";
import { cgroupMemoryBytes, readSystemFile } from "./cgroups.ts";

const mebibyte = 1_048_576;
/** The heap that a node without any state needs for its code. */
const baseHeapBytes = 48 * mebibyte;
export const baseTotalBytes: number = 128 * mebibyte;
/**
 * The fraction of the heap that long-lived state may fill. State may exceed its budget by a tenth, and V8 gives up
 * on a heap that stays above 80% of its limit.
 */
const heapShare = 0.7;
/** The live heap that does not count as state. With it, a full budget takes exactly `heapShare` of the heap's limit. */
export const unbudgetedHeapBytes: number = Math.floor(heapShare * baseHeapBytes);
/**
 * The fraction of a container's memory that long-lived state may fill. The rest is for caches and requests in
 * progress; see request-memory.ts.
 */
const totalShare = 0.5;
/**
 * After this long without a measurement, a node counts as stopped, and its memory as free for the process's other
 * nodes.
 */
const nodeIdleMsMax = 10_000;
/** The fraction of the process's memory capacity that a node keeps, however much its other nodes hold. */
const nodeShareMin = 0.02;

/** The latest memory use of each node in this process. */
const nodes = new Map<MeasureCapacity, Required<MemoryUse> & { readonly atMs: number }>();

/** Returns the part of a process's memory limits that long-lived state, such as groups and queues, may fill. */
export function stateCapacity({ heapBytes, totalBytes }: MemoryCapacity): MemoryCapacity {
  const part = (limit: number, base: number, share: number) => Math.floor(Math.max(limit / 8, share * (limit - base)));
  return {
    heapBytes: part(heapBytes, baseHeapBytes, heapShare),
    totalBytes: part(totalBytes, baseTotalBytes, totalShare),
  };
}

/**
 * Derives the limit of V8's old generation. V8 reports only the sum of both generations' limits, and long-lived
 * state cannot use the young one.
 */
export function oldGenerationLimit(heapLimitBytes: number, flags: string): number {
  const mebibytes = Number([...flags.matchAll(/max.old.space.size=(\d+)/g)].at(-1)?.[1]);
  if (mebibytes > 0) return Math.min(heapLimitBytes, mebibytes * mebibyte);
  // The young generation's default limit depends on the version of Node, and is at most 192 MiB.
  return heapLimitBytes - Math.min(192 * mebibyte, Math.floor(heapLimitBytes / 8));
}

/**
 * The limits of this process's old generation, and of its container or else its machine.
 * @param processCount the processes that divide the container evenly.
 * @param settingBytes the setting `memory.bytes`, which replaces the container's limit unless it is 0.
 */
export function processMemoryLimits(processCount = 1, settingBytes = 0): MemoryCapacity {
  const machineBytes = process.getBuiltinModule("node:os").totalmem();
  const totalBytes = (settingBytes || Math.min(machineBytes, cgroupMemoryBytes(readSystemFile))) / processCount;
  // Bun's heap has no fixed limit.
  if ("bun" in process.versions) return { heapBytes: machineBytes, totalBytes };
  const heapLimit = process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit;
  return { heapBytes: oldGenerationLimit(heapLimit, `${process.env.NODE_OPTIONS} ${process.execArgv}`), totalBytes };
}

/**
 * Creates the function that measures how much memory one node may use. Nodes in one process share its capacity,
 * first come, first served.
 */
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

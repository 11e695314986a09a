// Sizes the cache of remote blocks. Few nodes have one, so it takes its memory from that of requests in progress.

import type { StateMemory } from "@varve/runtime";

const bytesMax = 67_108_864;
/** Two of the largest remote reads. */
const bytesMin = 16_777_216;

/** @returns the cache's size, which counts as held for the rest of the node's lifetime. */
export function reserveBlockCache(memory: StateMemory): number {
  const bytes = Math.max(bytesMin, memory.cacheBytes(bytesMax));
  memory.allowance(bytes).held = bytes;
  return bytes;
}

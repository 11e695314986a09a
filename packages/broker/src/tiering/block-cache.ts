// Sizes the cache of remote blocks. Few nodes have one, so it takes its memory from that of requests in progress.

import type { StateMemory } from "@varve/runtime";

const bytesMax = 67_108_864;
/** The smallest size of the cache for data read from the object store, which holds two of the largest reads. */
const bytesMin = 16_777_216;

/**
 * Reserves memory for the cache of data read from the object store, for the rest of the node's lifetime.
 * @returns the cache's size in bytes.
 */
export function reserveBlockCache(memory: StateMemory): number {
  const bytes = Math.max(bytesMin, memory.cacheBytes(bytesMax));
  memory.allowance(bytes).held = bytes;
  return bytes;
}

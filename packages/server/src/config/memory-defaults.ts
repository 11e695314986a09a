// Shrinks the defaults of the settings that size a broker's buffers, so that they fit a small container.

import { type ServerConfig, type ServerConfigKey, serverConfigTable } from "@varve/model";
import { cacheScale, type MemoryCapacity } from "@varve/runtime";

const scaledKeys = [
  "memory.pool.bytes",
  "journal.waiting.bytes",
  "tail.bytes",
  "log.cleaner.dedupe.buffer.size",
] as const;

/**
 * Shrinks the default buffer sizes to fit a broker's memory.
 * @param isSet whether the operator has set a key, which then keeps its value.
 * @param capacity the memory budget of each of the node's brokers.
 */
export function withMemoryDefaults(
  config: ServerConfig,
  isSet: (key: ServerConfigKey) => boolean,
  capacity: MemoryCapacity,
): ServerConfig {
  const scaled = { ...config };
  for (const key of scaledKeys)
    if (!isSet(key)) scaled[key] = Math.max(serverConfigTable[key].min, Math.floor(cacheScale(capacity) * config[key]));
  return scaled;
}

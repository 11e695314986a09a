// Bounds the metadata that a client keeps for each topic.

/**
 * The most topics for which the client keeps metadata. It applies to each of its per-topic maps, which evict their
 * oldest entry beyond that.
 */
export const topicsMax = 10_000;

/** Sets an entry, and evicts the least recently set one of a full map. */
export function setRecent<Key, Value>(map: Map<Key, Value>, key: Key, value: Value): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > topicsMax) map.delete(map.keys().next().value!);
}

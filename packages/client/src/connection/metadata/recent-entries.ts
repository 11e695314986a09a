// Bounds the metadata that a client keeps for each topic.

/** The most topics in each of the client's maps. */
export const topicsMax = 10_000;

/** Sets an entry, and evicts the least recently set one of a full map. */
export function setRecent<Key, Value>(map: Map<Key, Value>, key: Key, value: Value): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > topicsMax) map.delete(map.keys().next().value!);
}

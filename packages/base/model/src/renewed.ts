// Keeps a set or map that changes with every request in V8's young generation. Once it has been promoted, V8 rebuilds
// its table in the old generation every few changes, and that garbage causes frequent full collections.

/** @returns the set to use from now on, which is a new one if `set` is empty. Call it after removing items. */
export function renewedSet<Item>(set: Set<Item>): Set<Item> {
  return set.size === 0 ? new Set() : set;
}

/** @returns the map to use from now on, which is a new one if `map` is empty. Call it after removing entries. */
export function renewedMap<Key, Value>(map: Map<Key, Value>): Map<Key, Value> {
  return map.size === 0 ? new Map() : map;
}

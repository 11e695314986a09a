// Keeps a set or map that changes with every request in V8's young generation. Once it has been promoted, V8 rebuilds
// its table in the old generation every few changes, and that garbage causes frequent full collections.

/**
 * Returns a new set if `set` is empty, and otherwise `set`. Calling it after removals keeps a busy set in V8's
 * young generation.
 */
export function renewedSet<Item>(set: Set<Item>): Set<Item> {
  return set.size === 0 ? new Set() : set;
}

/**
 * Returns a new map if `map` is empty, and otherwise `map`. Calling it after removals keeps a busy map in V8's
 * young generation.
 */
export function renewedMap<Key, Value>(map: Map<Key, Value>): Map<Key, Value> {
  return map.size === 0 ? new Map() : map;
}

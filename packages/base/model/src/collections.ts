// Small operations on lists and maps.

/** Whether two lists have identical items in the same order. */
export function isSameList<Item>(one: ArrayLike<Item>, other: ArrayLike<Item>): boolean {
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at += 1) if (one[at] !== other[at]) return false;
  return true;
}

/** Adds to a count in a map that holds no zeros, and returns the new count. */
export function addCount<Key>(counts: Map<Key, number>, key: Key, change: number): number {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
  return count;
}

/** Returns a map's value for a key, which `create` makes if there is none. Node 26 has this as `getOrInsertComputed`. */
export function getOrInsert<Key, Value>(
  map: { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown },
  key: NoInfer<Key>,
  create: () => NoInfer<Value>,
): Value {
  const known = map.get(key);
  if (known !== undefined) return known;
  const created = create();
  map.set(key, created);
  return created;
}

/** Joins the first texts for a message, and counts the others, as in "a, b and 7 more". */
export function listFirst(texts: readonly (string | number)[], countMax = 5, separator = ", "): string {
  return (
    texts.slice(0, countMax).join(separator) + (texts.length > countMax ? ` and ${texts.length - countMax} more` : "")
  );
}

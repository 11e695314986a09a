// Adds to a list on a hot path, where the list usually ends with one item.

/**
 * Appends an item, and returns the list to use from now on. An empty list is replaced, since V8 would reserve 17
 * slots for the first `push`.
 */
export function appended<Item>(list: Item[], item: Item): Item[] {
  if (list.length === 0) return [item];
  list.push(item);
  return list;
}

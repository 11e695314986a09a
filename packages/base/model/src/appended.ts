// Adds to a list on a hot path, where the list usually ends with one item.

/** @returns the list to use from now on. V8 would reserve 17 slots for the first `push`. */
export function appended<Item>(list: Item[], item: Item): Item[] {
  if (list.length === 0) return [item];
  list.push(item);
  return list;
}

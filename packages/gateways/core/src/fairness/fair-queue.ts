// A queue that serves users round-robin, so that one with many items does not delay the others.

import { getOrInsert } from "@varve/model";

/**
 * A queue that serves its holders (users or addresses) in turn, and each holder's items in their order of arrival.
 * An item is queued at most once.
 */
export class FairQueue<Item> {
  size = 0;
  /** The waiting items of each user or address, in the round-robin order in which those are served. */
  readonly #lanes = new Map<string, Set<Item>>();

  add(holder: string, item: Item): void {
    const lane = getOrInsert(this.#lanes, holder, () => new Set());
    if (!lane.has(item)) this.size += 1;
    lane.add(item);
  }

  /** Removes each item as it yields it, including those that are added meanwhile. */
  *drain(): Generator<Item, void> {
    // Finding the first entry of a set again after each deletion would take quadratic time.
    const cursors = new WeakMap<Set<Item>, Iterator<Item>>();
    for (const [holder, lane] of this.#lanes) {
      const cursor = cursors.get(lane) ?? lane.values();
      const item = cursor.next().value as Item;
      lane.delete(item);
      this.size -= 1;
      this.#lanes.delete(holder);
      if (lane.size > 0) {
        cursors.set(lane, cursor);
        this.#lanes.set(holder, lane);
      }
      yield item;
    }
  }
}

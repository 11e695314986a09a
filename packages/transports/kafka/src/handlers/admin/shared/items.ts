// Walks the items of a request: once per name, and without blocking the event loop.

import { type Clock, TimeSlicer } from "@varve/runtime";
import { adminNamesMax } from "../../../limits.ts";
import { ProtocolError } from "../../../wire/protocol-error.ts";

/**
 * The longest key by which a request's items are grouped, which exceeds any valid name. V8 hashes very long
 * strings by length, which makes a Map quadratic.
 */
const keyLengthMax = 512;

/**
 * Rejects a request with too many names, since made-up names must not inflate a response.
 * @throws {ProtocolError}
 */
export function checkNameCount(count: number, what: string): void {
  if (count > adminNamesMax) throw new ProtocolError(`the request names more than ${adminNamesMax} ${what}`);
}

/** Groups items with the same key, in order of first occurrence. */
export function groupBy<Item>(
  items: Iterable<Item>,
  keyOf: (item: Item) => string,
): readonly (readonly [Item, ...Item[]])[] {
  const groups = new Map<string, [Item, ...Item[]]>();
  for (const item of items) {
    const key = keyOf(item).slice(0, keyLengthMax);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
    checkNameCount(groups.size, "resources");
  }
  return [...groups.values()];
}

export async function mapSliced<Item, Result>(
  clock: Clock,
  items: Iterable<Item>,
  map: (item: Item) => Result,
): Promise<Result[]> {
  const slicer = new TimeSlicer(clock);
  const results: Result[] = [];
  for (const item of items) {
    if (slicer.shouldYield) await slicer.yieldNow();
    results.push(map(item));
  }
  return results;
}

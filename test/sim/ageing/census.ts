// Counts what long-lived processes hold, and finds what they have failed to forget.

import type { SimNode } from "@varve/sim";
import { boundedCaches } from "./bounded-caches.ts";
import type { CollectionTracker } from "./collections.ts";

/** For each kind of holding, such as the maps that one line creates, a name for each item. Most names are empty. */
export type Census = ReadonlyMap<string, readonly string[]>;

export async function takeCensus(nodes: readonly SimNode[], tracker: CollectionTracker): Promise<Census> {
  const census = new Map<string, string[]>();
  const add = (kind: string, items: Iterable<unknown>) => {
    const names = census.get(kind) ?? [];
    for (const item of items) names.push(typeof item === "string" ? item : "");
    census.set(kind, names);
  };
  for (const node of nodes) {
    add("timers", Array(node.pendingTimers));
    add("files", pathsIn(node.disk.root, node.name));
    for (const series of node.ports.metrics.series()) add(`series of ${series.split("{")[0]}`, [series]);
  }
  for (const [place, collection] of await tracker.survivors()) {
    add(`collections of ${place}`, [""]);
    add(`entries of ${place}`, collection.keys());
  }
  return census;
}

function* pathsIn(directory: SimNode["disk"]["root"], path: string): Iterable<string> {
  for (const name of directory.names()) {
    const entry = directory.get(name)!;
    yield `${path}/${name}`;
    if ("names" in entry) yield* pathsIn(entry, `${path}/${name}`);
  }
}

/**
 * A kind leaks if it has grown from each census to the next, or if the last one still has a forgotten name.
 * Equal counts would ask too much, since leaders, connections and segments differ between two quiet moments.
 */
export function findLeaks(censuses: readonly Census[], isForgotten: (name: string) => boolean): readonly string[] {
  return [...censuses.at(-1)!].flatMap(([kind, names]) => {
    if (kind in boundedCaches) return [];
    const counts = censuses.map((census) => census.get(kind)?.length ?? 0);
    const kept = names.find(isForgotten);
    if (kept !== undefined) return `${kind} still include ${JSON.stringify(kept)}: ${counts.join(", ")}`;
    return counts.every((count, at) => at === 0 || count > counts[at - 1]!) ? `${kind} grow: ${counts.join(", ")}` : [];
  });
}

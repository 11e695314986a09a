// Divides a node's measured memory between its owners, for its own forecasts and those of its peers.

import { type LedMemory, ledMemoryEntriesMax, type MemoryReport, type OwnedMemory } from "@varve/api";
import type { PartitionId } from "@varve/model";
import { type MemoryOwner, type MemorySource, type MemoryUse, totalUse } from "@varve/runtime";
import { type Succession, unowned } from "./forecast.ts";

export interface OwnedSource {
  readonly owner: MemoryOwner;
  readonly source: MemorySource;
}

/**
 * Lists the sources' memory so that it adds up to `live`. Estimates that are too high shrink in proportion, and
 * what they lack is listed as {@link unowned}.
 */
export function reportEntries(
  sources: readonly OwnedSource[],
  estimate: Required<MemoryUse>,
  live: Required<MemoryUse>,
  succession: (id: PartitionId) => Succession,
): Pick<MemoryReport, "resident" | "led" | "copies"> {
  const scale = (key: keyof MemoryUse, bytes = 0) =>
    Math.max(0, Math.ceil(live[key] < estimate[key] ? (bytes * live[key]) / estimate[key] : bytes));
  const entry = (owner: string, { heapBytes, bufferBytes }: MemoryUse): OwnedMemory => ({
    owner,
    heapBytes: scale("heapBytes", heapBytes),
    bufferBytes: scale("bufferBytes", bufferBytes),
  });
  let led: LedMemory[] = [];
  const resident = sources.map(({ owner, source }) => {
    const parts = [...(source.led?.() ?? [])];
    for (const [id, use] of parts) led.push({ id, ...entry(owner, use) });
    const movable = totalUse(parts, ([, use]) => use);
    return entry(owner, difference(source.use(), movable));
  });
  const missing = entry(unowned, difference(live, estimate));
  if (missing.heapBytes + missing.bufferBytes > 0) resident.push(missing);
  // A long report adds up the partitions that a failover would move to the same broker.
  if (led.length > ledMemoryEntriesMax)
    led = merged(led, ({ id, owner }) => `${owner} ${succession(id).leader} ${succession(id).successor}`);
  const copies = sources.flatMap(({ owner, source }) =>
    Array.from(source.copies?.() ?? [], ([name, use]) => ({ name, ...entry(owner, use) })),
  );
  return { resident, led, copies: merged(copies, ({ name }) => name) };
}

function difference({ heapBytes, bufferBytes = 0 }: MemoryUse, part: Required<MemoryUse>): MemoryUse {
  return { heapBytes: heapBytes - part.heapBytes, bufferBytes: bufferBytes - part.bufferBytes };
}

/** Adds up the entries with the same key. Each sum has the other fields of its first entry. */
function merged<Entry extends OwnedMemory>(entries: readonly Entry[], keyOf: (entry: Entry) => string): Entry[] {
  return Array.from(Map.groupBy(entries, keyOf).values(), (same) => ({ ...same[0]!, ...totalUse(same, (use) => use) }));
}

// Looks up where a consumer without a group starts and stops reading each partition.

import { timeRangeOf } from "@varve/model";
import type { Backoff } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import { scanTimes } from "../../connection/routing/scan-times.ts";
import type { BoundedPartition } from "./assignments.ts";
import { endLookup, type Located, locate, locateStarts, retryIndefinitely } from "./locator.ts";

export interface ReadBounds {
  readonly start: Located;
  /** Undefined if the partition is read without an end. */
  readonly end: Located | undefined;
}

/** Returns the bounds of each item, in order. It retries and throws as `locate` does. */
export async function locateBounds(
  context: ClientContext,
  backoff: Backoff,
  items: readonly BoundedPartition[],
  signal: AbortSignal,
): Promise<readonly ReadBounds[]> {
  const places = items.map((item) => (item.until === "never" ? item : { ...item, ifEndPending: "fail" as const }));
  const starts = await locateStarts(context, backoff, places, signal);
  const bounds = items.map(({ place, until }, at) => ({
    start: starts[at]!,
    end: undefined as Located | undefined,
    timeRange: timeRangeOf(place, until),
  }));
  const ending = items.flatMap(({ until, ...item }, at) =>
    until === "never" ? [] : { ...item, ...endLookup(bounds[at]!.timeRange ? "end" : until), at },
  );
  const ends = ending.length === 0 ? [] : await locate(context, backoff, ending, signal);
  for (const [index, { at }] of ending.entries()) bounds[at]!.end = ends[index];
  // A partition with a pending end is read to that end, which is slower but leaves out nothing.
  const spans = bounds.flatMap(({ start, end, timeRange }, at) =>
    timeRange && !end!.pendingEnd ? { ...items[at]!, from: start.offset, until: end!.offset, timeRange, at } : [],
  );
  if (spans.length === 0) return bounds;
  const narrowed = await retryIndefinitely(context, backoff, signal, () => scanTimes(context, spans, signal));
  for (const [index, { from, until }] of narrowed.entries()) {
    const found = bounds[spans[index]!.at]!;
    found.start = { ...found.start, offset: from };
    found.end = { ...found.start, offset: until };
  }
  return bounds;
}

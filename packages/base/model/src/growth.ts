// Where a topic's partitions ended whenever it grew.

import type { Offset } from "./offset.ts";

/**
 * One increase of a topic's partition count. `points[p]` is the growth point of partition `p`: the SDK placed the
 * records below it under the former count, which is `points.length`, and those from it on under a higher one. A
 * partition that the topic did not have yet has the point 0.
 */
export interface Growth {
  readonly points: readonly Offset[];
}

/** The most growth points of one topic, over all its growths that retention has not passed. */
export const growthPointsMax = 100_000;

/**
 * Returns the growths of a copy whose logs end at `ends`. A point above its log's end is lowered to that end, since
 * the next record there is written after the growth.
 */
export function growthsWithin(growths: readonly Growth[], ends: readonly Offset[]): Growth[] {
  return growths.map(({ points }) => ({ points: points.map((point, at) => Math.min(point, ends[at]!) as Offset) }));
}

export function areSameGrowths(some: readonly Growth[] = [], others: readonly Growth[] = []): boolean {
  return some.length === others.length && some.every(({ points }, at) => points.join() === others[at]!.points.join());
}

export function growthPointCount(growths: readonly Growth[] = []): number {
  return growths.reduce((count, { points }) => count + points.length, 0);
}

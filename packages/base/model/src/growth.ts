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

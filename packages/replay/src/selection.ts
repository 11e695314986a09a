// Which records a replay or a comparison reads.

import type { Isolation, LogPlaceInput, Topic } from "@varve/client";
import { type PartitionOffsets, resolveLogPlace, timestampOf } from "@varve/model";

/**
 * The start or end of a replay's range. A relative time counts back from the first run. `{ group }`
 * stands for that group's committed offsets; as an end, it also covers what the group has finished
 * ahead of them. `{ offsets }` has an offset by partition, and selects those partitions.
 */
export type Bound = LogPlaceInput | PartitionOffsets | { readonly group: string };

/** Returns the time that a bound stood for at `nowMs`. Undefined if it is no time, or if that needs an unknown `nowMs`. */
export function timeOfBound(bound: Bound | undefined, nowMs: number = Number.NaN): number | undefined {
  const timestamp = timestampOf(resolveLogPlace(bound, nowMs));
  return Number.isNaN(timestamp) ? undefined : timestamp;
}

/** Selects the records of one topic to replay or compare. */
export interface Selection {
  readonly topic: string;
  /** The typed topic that the caller has given as `topic`. @internal */
  readonly typedTopic?: Topic | undefined;
  /** Where the range starts, inclusive. Default "earliest". */
  readonly from?: Bound | undefined;
  /**
   * Where the range ends, exclusive. Default "latest". If both bounds are times, the range holds
   * exactly the records whose timestamps are between them.
   */
  readonly until?: Bound | undefined;
  /**
   * A consumer group. The bounds then are the times between which that group handled the records,
   * whatever their timestamps. The range may hold more.
   */
  readonly handledBy?: string | undefined;
  /** The partitions to read. Default: all. */
  readonly partitions?: readonly number[] | undefined;
  /** Selects only the records with this key. With a key index, no others are read. */
  readonly key?: string | undefined;
  /** A CEL expression. Only records for which it is true are selected. */
  readonly where?: string | undefined;
  /**
   * Which transactional records are read. Default "read-committed": no aborted records, and
   * "latest" is the last stable offset.
   */
  readonly isolation?: Isolation | undefined;
  /** Skips offsets that retention has deleted instead of failing. */
  readonly skipExpired?: boolean | undefined;
}

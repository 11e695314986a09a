// Describes a replay's selection, range and progress, for its plan, its callers and the list of replays.

import type { ReplayCounts } from "./checkpoint.ts";
import { offsetCount, type PartitionRange, type TopicRange } from "./range.ts";
import { type Selection, timeOfBound } from "./selection.ts";

export interface RangeSummary {
  readonly source: string;
  /** The time that `from` stood for when the range was resolved, if it is a time. */
  readonly fromMs?: number | undefined;
  /** The same for `until`. */
  readonly untilMs?: number | undefined;
  /**
   * Each partition's offset range, and in `next` the offset at which the replay continues. It needs no source record
   * below that.
   */
  readonly partitions: readonly (PartitionRange & { readonly next: number })[];
  /** The number of offsets in the replay's range. A filter, compaction or transactions leave fewer records. */
  readonly total: number;
  /** The number of offsets that the replay has yet to process. */
  readonly remaining: number;
}

export interface ReplayProgress extends Readonly<ReplayCounts>, Pick<RangeSummary, "total" | "remaining"> {
  /** The time left, estimated from this run's average rate; undefined until that is known. */
  readonly timeLeftMs: number | undefined;
}

/** Returns the fields of a spec that choose its records. They hold no secret, so plans and checkpoints show them. */
export function selectionIn(spec: Selection): Selection {
  const { topic, from, until, handledBy, partitions, key, where, isolation, skipExpired } = spec;
  return { topic, from, until, handledBy, partitions, key, where, isolation, skipExpired };
}

export function summarize(
  selection: Selection | undefined,
  range: TopicRange,
  remaining: readonly PartitionRange[],
): RangeSummary {
  return {
    source: range.topic,
    fromMs: timeOfBound(selection?.from, range.resolvedAtMs),
    untilMs: timeOfBound(selection?.until, range.resolvedAtMs),
    partitions: range.partitions.map((partition, at) => ({ ...partition, next: remaining[at]!.from })),
    total: offsetCount(range.partitions),
    remaining: offsetCount(remaining),
  };
}

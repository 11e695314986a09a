// Leaves records out of a replay's verification if retention has deleted their counterparts.

import type { Context } from "../context.ts";
import type { PartitionRange, TopicRange } from "../range.ts";
import { readFingerprints, type Side } from "./fingerprints.ts";
import type { DiffReport } from "./report.ts";

export interface RetainedSide extends Side {
  /** By partition: the number of offsets that retention has deleted before the start of `range`. */
  readonly expired: ReadonlyMap<number, number>;
}

/**
 * Narrows two ranges with equal partitions to the records that both retain. Retention deletes a
 * prefix, so the longer side loses its first records, but no more than the other has lost offsets.
 * @param remaining the source offsets that the replay has yet to copy. They stay in the range, but have no counterparts.
 */
export async function commonTails(
  context: Context,
  source: RetainedSide,
  target: RetainedSide,
  remaining: readonly PartitionRange[],
): Promise<[TopicRange, TopicRange]> {
  const partitions = source.range.partitions.map((each, at) => {
    const { from, until } = remaining[at]!;
    return from < until ? { ...each, until: Math.max(each.from, from) } : each;
  });
  const inSource = await countRecords(context, { ...source, range: { ...source.range, partitions } });
  const inTarget = await countRecords(context, target);
  const surplus = (partition: number) => inSource[partition]! - inTarget[partition]!;
  return [
    await skipRecords(context, source, (partition) => Math.min(surplus(partition), target.expired.get(partition) ?? 0)),
    await skipRecords(context, target, (partition) =>
      Math.min(-surplus(partition), source.expired.get(partition) ?? 0),
    ),
  ];
}

/**
 * Whether retention explains the differences between a replay's source and a target with another partition count,
 * where records cannot be matched by position. One side must hold all records of the other, and no more than the
 * replay has `written`.
 */
export function isExplainedByRetention(
  report: DiffReport,
  source: RetainedSide,
  target: RetainedSide,
  written: number,
): boolean {
  const { missing, extra, changed, sourceRecords, targetRecords } = report;
  if (changed > 0 || (missing > 0 && extra > 0) || Math.max(sourceRecords, targetRecords) > written) return false;
  return extra <= expiredCount(source) && missing <= expiredCount(target);
}

export function expiredCount({ expired }: RetainedSide): number {
  return [...expired.values()].reduce((sum, count) => sum + count, 0);
}

async function countRecords(context: Context, side: Side): Promise<Float64Array> {
  const counts = new Float64Array(side.range.partitionCount);
  for await (const records of readFingerprints(context, side, false))
    for (const { partition } of records) counts[partition]! += 1;
  return counts;
}

async function skipRecords(context: Context, side: Side, countOf: (partition: number) => number): Promise<TopicRange> {
  const partitions: PartitionRange[] = [];
  for (const each of side.range.partitions)
    partitions.push({ ...each, from: await offsetAfter(context, side, each, countOf(each.partition)) });
  return { ...side.range, partitions };
}

async function offsetAfter(context: Context, side: Side, partition: PartitionRange, count: number): Promise<number> {
  if (count <= 0) return partition.from;
  let left = count;
  const range = { ...side.range, partitions: [partition] };
  for await (const records of readFingerprints(context, { ...side, range }, false)) {
    if (left <= records.length) return records[left - 1]!.offset + 1;
    left -= records.length;
  }
  return partition.until;
}

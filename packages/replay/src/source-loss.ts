// Detects that the source has lost the tail of the range that a replay's first run fixed. It reads records to learn
// their leader epochs, because looking up an epoch's end needs the permission to alter the cluster.

import { baseOffsetOf, batchSize, leaderEpochOf } from "@varve/record";
import type { Context } from "./context.ts";
import { eraOf } from "./era.ts";
import { ReplayError } from "./error.ts";
import { indexesOf, logBounds, type PartitionRange, type TopicRange, withoutExpired } from "./range.ts";
import { readRange } from "./reader.ts";

/** The last stored batch of a partition's range. */
interface LastBatch {
  readonly era: number;
  /**
   * Whether the batch holds the range's last offset. If that offset is gone, as after compaction, it may have been
   * written after a later mirror failover or restore than this batch.
   */
  readonly isAtEnd: boolean;
}

/** The factor by which the search for a range's last batch widens in each attempt, backwards from the range's end. */
const windowGrowth = 256;

export const restartAdvice =
  "Restart the replay to send all that the range holds now; the target keeps what it has received, unless you delete it first";

/** Adds `eras` to a range that lacks them. `checkSource` later detects lost records by them. */
export async function withEras(context: Context, range: TopicRange): Promise<TopicRange> {
  if (range.eras !== undefined) return range;
  const found = await findLastBatches(context, range);
  return { ...range, eras: Object.fromEntries([...found].map(([partition, { era }]) => [partition, era])) };
}

/**
 * Checks that the source still has the records that the replay's first run selected.
 * @throws {ReplayError} "stale" if a partition with `remaining` offsets has lost part of its range.
 */
export async function checkSource(
  context: Context,
  range: TopicRange,
  remaining: readonly PartitionRange[],
): Promise<void> {
  const partitions = range.partitions.filter(({ until }, at) => remaining[at]!.from < until);
  if (partitions.length === 0) return;
  const ends = await logBounds(context, range.topic, "latest", indexesOf(partitions));
  const truncated = partitions.find(({ until }, at) => ends[at]! < until);
  if (truncated !== undefined) throw sourceLossError(range.topic, truncated.partition);
  if (range.eras === undefined) return;
  for (const [partition, { era, isAtEnd }] of await findLastBatches(context, { ...range, partitions })) {
    const frozen = range.eras[partition] ?? era;
    if (era > frozen || (era < frozen && isAtEnd)) throw sourceLossError(range.topic, partition);
  }
}

export function sourceLossError(topic: string, partition: number): ReplayError {
  const loss = `${topic}-${partition} has lost records of this replay's range, as after a forced promotion or a restore`;
  return new ReplayError("stale", `${loss}, and the target may hold some of them. ${restartAdvice}`);
}

/** Finds the last batch in each partition's range. A partition whose range holds no batch is left out. */
async function findLastBatches(context: Context, range: TopicRange): Promise<Map<number, LastBatch>> {
  const { varve, signal } = context;
  const found = new Map<number, LastBatch>();
  const ends = await varve.admin.listOffsets(range.topic, "latest", {
    partitions: indexesOf(range.partitions),
    signal,
  });
  // A leader in era 0 has no record of another era, so its log need not be read.
  for (const { partition, leaderEpoch } of ends)
    if (eraOf(leaderEpoch) === 0) found.set(partition, { era: 0, isAtEnd: true });
  let unread = range.partitions.map((each, at) => ({ ...each, until: Math.min(each.until, ends[at]!.offset!) }));
  for (let width = 1; ; width *= windowGrowth) {
    unread = unread.filter(({ partition, from, until }) => from < until && !found.has(partition));
    if (unread.length === 0) return found;
    const tails = unread.map((each) => ({ ...each, from: Math.max(each.from, each.until - width) }));
    const stored = await withoutExpired(context, { ...range, partitions: tails, isolation: "read-uncommitted" }, true);
    const isAtEnd = width === 1;
    const options = { partitionMaxBytes: isAtEnd ? 1 : undefined };
    for await (const { partition, records, nextOffset } of readRange(context, stored, options)) {
      const { bytes } = records;
      let epoch: number | undefined;
      for (let at = 0; at < bytes.length && baseOffsetOf(bytes, at) < nextOffset; at += batchSize(bytes, at))
        epoch = leaderEpochOf(bytes, at);
      // `bytes` omits transaction markers, and a promotion may replace a lost commit with an abort.
      if (records.nextOffset === nextOffset) epoch = records.leaderEpoch ?? epoch;
      if (epoch !== undefined) found.set(partition, { era: eraOf(epoch), isAtEnd });
    }
    unread = unread.map((each, at) => ({ ...each, until: tails[at]!.from }));
  }
}

// Reads the outstanding dead letters of one group: those that are neither redriven nor discarded.

import { deadLetterHeaderPrefix, type Offset } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { OffsetSet } from "../../base/records/offset-set.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import {
  describeTopics,
  type PartitionRange,
  partitionsOf,
  rangesOf,
} from "../../connection/routing/partition-ranges.ts";
import type { ConsumedBatch } from "../../log/consumer/consumed-batch.ts";
import { Consumer } from "../../log/consumer/consumer.ts";
import { fetchOffsets } from "../../log/group-admin/queries.ts";
import { isRelayed } from "../queue-state/gateway-queues.ts";
import type { JobPosition } from "../queue-state/job-position.ts";
import { type DeadLetterOwner, progressGroupOf } from "./dead-letter-owner.ts";

/**
 * A partition of a dead-letter topic, with one group's progress in requeuing or discarding its
 * records.
 */
export interface LetterPartition extends PartitionRange {
  /**
   * The offsets in this dead-letter partition that need not be read again for one group. Their records
   * have been requeued, discarded or deleted, or are not that group's dead letters.
   */
  readonly settled: OffsetSet;
}

/** How far a reader of dead letters fetches ahead. It is small because most readers stop after one page. */
const prefetchBytes = 1_048_576;

/** Reads one of the headers in which a dead letter says where its record came from and why it failed. */
export function originOf(
  letter: ConsumerRecord,
  field: "topic" | "partition" | "offset" | "timestamp" | "group" | "attempts" | "error" | "stack",
): string | undefined {
  return letter.header(deadLetterHeaderPrefix + field);
}

/** The position of the failed record that a dead letter was made from. Undefined if its headers do not say. */
export function originPositionOf(letter: ConsumerRecord): JobPosition | undefined {
  const topic = originOf(letter, "topic");
  const [partition, offset] = [Number(originOf(letter, "partition")), Number(originOf(letter, "offset"))];
  return topic && Number.isSafeInteger(partition) && Number.isSafeInteger(offset)
    ? { topic, partition, offset }
    : undefined;
}

/**
 * Lists the dead-letter partitions that may hold records which the group has neither requeued nor
 * discarded, in partition order. That progress is read from committed offsets.
 * @param isStable whether to wait for a pending transactional commit of those offsets, which an
 * interrupted caller may have left open.
 */
export async function unsettledPartitions(
  context: ClientContext,
  { groupId, deadLetterTopic: topic, sources, isSqs }: DeadLetterOwner,
  signal: AbortSignal | undefined,
  isStable = false,
): Promise<readonly LetterPartition[]> {
  if (isSqs || (sources.length > 0 && sources.every((source) => isRelayed(groupId, topic, source.topic)))) return [];
  const progressGroup = progressGroupOf(groupId);
  const partitions = partitionsOf(await describeTopics(context, [topic], "throw", signal));
  const readFilled = async () =>
    (await rangesOf(context, partitions, signal))
      .filter(({ start, end }) => start < end)
      .sort((one, other) => one.partition - other.partition);
  let filled = await readFilled();
  if (filled.length === 0) return [];
  const all = { topicId: filled[0]!.topicId, partitions: partitions.map(({ partition }) => partition) };
  const committed = await fetchOffsets(context, progressGroup, signal, isStable ? [all] : undefined);
  const progress = new Map(committed.filter((each) => each.topic === topic).map((each) => [each.partition, each]));
  // Another caller may have settled newer letters since the ends were read.
  if (filled.some(({ partition, end }) => (progress.get(partition)?.offset ?? 0) > end)) filled = await readFilled();
  return filled.flatMap((range) => {
    const { offset = 0, metadata = "" } = progress.get(range.partition) ?? {};
    // Progress beyond the end refers to records that the log has lost.
    const settled = offset > range.end ? new OffsetSet() : OffsetSet.decode(offset, metadata);
    settled.add(0, range.start);
    return settled.floor < range.end ? { ...range, settled } : [];
  });
}

/**
 * Yields a partition's record batches from offset `from` to `end`. It seeks past offsets in `skipped`
 * between batches, but a yielded batch may still hold some.
 */
export async function* batchesOf(
  context: ClientContext,
  { topic, partition, end }: PartitionRange,
  from: number,
  skipped: Pick<OffsetSet, "nextAbsent">,
  signal: AbortSignal | undefined,
): AsyncGenerator<ConsumedBatch, void> {
  const offset = skipped.nextAbsent(from);
  if (offset >= end) return;
  const options = { until: "end", onOutOfRange: "earliest", prefetchBytes, signal } as const;
  const consumer = new Consumer(context, [{ topic, partition, from: { offset } }], options, () => {});
  for await (const batch of consumer.batches()) {
    yield batch;
    const next = skipped.nextAbsent(batch.nextOffset);
    if (next >= end) return;
    if (next > batch.nextOffset) await consumer.seek(partition, next as Offset, { signal });
  }
}

/**
 * Whether a record in a dead-letter topic belongs to this group, and may be requeued by the SDK. False
 * for other groups' records, and for failed AMQP messages that the AMQP gateway forwards itself.
 */
export function isLetterOf(letter: ConsumerRecord, groupId: string): boolean {
  return originOf(letter, "group") === groupId && !isRelayed(groupId, letter.topic, originOf(letter, "topic"));
}

export function isOutstanding(letter: ConsumerRecord, groupId: string, { settled, end }: LetterPartition): boolean {
  return letter.offset < end && !settled.has(letter.offset) && isLetterOf(letter, groupId);
}

/**
 * Yields a group's dead letters that have been neither requeued nor discarded, by partition and offset, starting
 * after the position `after`.
 */
export async function* outstandingLetters(
  context: ClientContext,
  owner: DeadLetterOwner,
  after: Pick<JobPosition, "partition" | "offset"> | undefined,
  signal: AbortSignal | undefined,
): AsyncGenerator<ConsumerRecord, void> {
  for (const part of await unsettledPartitions(context, owner, signal)) {
    if (after !== undefined && part.partition < after.partition) continue;
    const from = part.partition === after?.partition ? after.offset + 1 : 0;
    for await (const { records } of batchesOf(context, part, from, part.settled, signal))
      yield* records.filter((letter) => isOutstanding(letter, owner.groupId, part));
  }
}

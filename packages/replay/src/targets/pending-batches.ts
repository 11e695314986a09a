// Sends what a resumed run still has to send of its checkpointed batches. A batch is split if
// the target's size limit has been lowered. Each record keeps its sequence number, so the leader
// never stores both a batch and a piece of it.

import { ClusterError, type RawBatch } from "@varve/client";
import { expectedSequenceIn } from "@varve/model";
import {
  attributesOf,
  BatchBuilder,
  baseSequenceOf,
  codecOf,
  flowNodeOf,
  lastOffsetDeltaOf,
  lastOffsetOf,
  producerEpochOf,
  producerIdOf,
  RecordReader,
  recordCountOf,
  sequenceMinus,
  sequencePlus,
} from "@varve/record";
import type { Context } from "../context.ts";
import { logBounds, type TopicRange, withoutExpired } from "../range.ts";
import { batchesOfProducer, readRange } from "../reader.ts";
import type { BatchSender } from "./batch-sender.ts";
import type { TopicState } from "./topic-state.ts";

interface PendingBatch extends RawBatch {
  /** The number of the batch's leading records that an earlier run has already stored in smaller batches. Default 0. */
  readonly storedCount?: number;
}

interface Destination {
  readonly topic: string;
  /**
   * The checkpoint's state of the target topic. Each partition's `end` is advanced past the batches that are found
   * there.
   */
  readonly state: TopicState;
  readonly batchBytesMax: number;
}

/**
 * Sends the target topic whichever of a checkpoint's batches it lacks. Stored batches are found by reading the
 * target, which works even after the leader has expired the producer id. The leader's sequence covers those that
 * cannot be read.
 * @param queues the checkpoint's batches by partition. They are consumed.
 */
export async function completeStep(
  context: Context,
  { topic, state, batchBytesMax }: Destination,
  queues: ReadonlyMap<number, PendingBatch[]>,
  sender: BatchSender,
): Promise<void> {
  for (const range of await unconfirmedRanges(context, topic, state, [...queues.keys()])) {
    const { partition } = range.partitions[0]!;
    await dropReadable(context, range, state, queues.get(partition)!).catch(ignoreDenial);
  }
  const piecesOf = (queue: readonly PendingBatch[]) =>
    queue.flatMap((pending) => splitToFit(context, pending, batchBytesMax));
  try {
    return await sender.send([...queues.values()].map(piecesOf));
  } catch (error) {
    if (expectedSequenceOf(error) === undefined) throw error;
  }
  // Retention has deleted stored pieces, and the leader remembers only the last five. Its error names no partition.
  for (const queue of queues.values()) {
    await sender.send([piecesOf(queue)]).catch((error: unknown) => {
      const expected = expectedSequenceOf(error);
      if (expected === undefined || !dropUpTo(queue, sequenceMinus(expected, 1))) throw error;
      return sender.send([piecesOf(queue)]);
    });
  }
}

/**
 * Whether a resumed replay is authorized to read the offsets of the target topic where the checkpoint's batches
 * could be.
 */
export async function canReadPending(context: Context, topic: string, state: TopicState): Promise<boolean> {
  const [range] = await unconfirmedRanges(context, topic, state, [...new Set(state.pending)]);
  try {
    if (range !== undefined) for await (const _ of readRange(context, range, { partitionMaxBytes: 1 })) break;
    return true;
  } catch (error) {
    ignoreDenial(error);
    return false;
  }
}

/**
 * Reads a target partition for the sequence that follows the replay's last stored batch. Undefined if none is found
 * after the last acknowledged one, or if the user may not read the target.
 */
export async function findNextSequence(
  context: Context,
  topic: string,
  state: TopicState,
  partition: number,
): Promise<number | undefined> {
  const [range] = await unconfirmedRanges(context, topic, state, [partition]);
  if (range === undefined) return undefined;
  let next: number | undefined;
  try {
    for await (const { records } of readRange(context, range))
      for (const at of batchesOfProducer(records.bytes, state.producerId))
        next = sequencePlus(baseSequenceOf(records.bytes, at), lastOffsetDeltaOf(records.bytes, at) + 1);
  } catch (error) {
    ignoreDenial(error);
  }
  return next;
}

/**
 * Returns the offset ranges of the target topic that follow the replay's last acknowledged batch and are still
 * retained. Partitions without such offsets are left out.
 */
async function unconfirmedRanges(
  context: Context,
  topic: string,
  { topicId, partitions: states }: TopicState,
  touched: readonly number[],
): Promise<TopicRange[]> {
  const ends = await logBounds(context, topic, "latest", touched);
  const partitions = touched.map((partition, at) => ({ partition, from: states[partition]!.end, until: ends[at]! }));
  // Stored batches may lie behind another writer's open transaction.
  const whole = { topic, topicId, partitionCount: states.length, partitions, isolation: "read-uncommitted" } as const;
  const retained = (await withoutExpired(context, whole, true)).partitions;
  return retained.filter(({ from, until }) => from < until).map((each) => ({ ...whole, partitions: [each] }));
}

async function dropReadable(
  context: Context,
  range: TopicRange,
  state: TopicState,
  queue: PendingBatch[],
): Promise<void> {
  for await (const { partition, records } of readRange(context, range)) {
    const { bytes } = records;
    for (const at of batchesOfProducer(bytes, state.producerId)) {
      dropUpTo(queue, sequencePlus(baseSequenceOf(bytes, at), lastOffsetDeltaOf(bytes, at)));
      state.partitions[partition]!.end = lastOffsetOf(bytes, at) + 1;
    }
    if (queue.length === 0) return;
  }
}

function ignoreDenial(error: unknown): void {
  if (!(error instanceof ClusterError && error.code === "TOPIC_AUTHORIZATION_FAILED")) throw error;
}

/** The sequence that the leader expects next, if `error` says that a batch was out of order. */
export function expectedSequenceOf(error: unknown): number | undefined {
  const isOutOfOrder = error instanceof ClusterError && error.code === "OUT_OF_ORDER_SEQUENCE_NUMBER";
  return isOutOfOrder ? expectedSequenceIn(error.message) : undefined;
}

/**
 * Removes a partition's pending records, up to and including a sequence number.
 * @returns false if none has that number.
 */
function dropUpTo(queue: PendingBatch[], lastSequence: number): boolean {
  for (const [index, pending] of queue.entries()) {
    const storedCount = sequenceMinus(lastSequence, baseSequenceOf(pending.batch, 0)) + 1;
    const count = recordCountOf(pending.batch, 0);
    if (storedCount > count) continue;
    queue.splice(0, index + 1);
    if (storedCount < count) queue.unshift({ ...pending, storedCount });
    return true;
  }
  return false;
}

/** Splits a pending batch's unstored records into batches of at most `bytesMax`. A lone record may exceed that. */
function splitToFit({ varve }: Context, { storedCount = 0, ...whole }: PendingBatch, bytesMax: number): RawBatch[] {
  const { batch } = whole;
  if (storedCount === 0 && batch.length <= bytesMax) return [whole];
  const { compression } = varve.raw.ports;
  const builder = new BatchBuilder({ bytesTarget: bytesMax, bytesMax: Number.MAX_SAFE_INTEGER }, compression);
  const pieces: RawBatch[] = [];
  let baseSequence = sequencePlus(baseSequenceOf(batch, 0), storedCount);

  function finishPiece(): void {
    const producer = { id: producerIdOf(batch, 0), epoch: producerEpochOf(batch, 0), baseSequence };
    const chosen = codecOf(attributesOf(batch, 0));
    const codec = chosen === "none" && builder.sizeBytes > bytesMax ? "zstd" : chosen;
    baseSequence = sequencePlus(baseSequence, builder.recordCount);
    pieces.push({ ...whole, batch: builder.finish({ codec, producer }) });
  }

  const reader = new RecordReader(compression);
  const append = () => builder.append(reader.timestamp, reader.key, reader.value, reader.headers());
  reader.open(batch, 0);
  while (reader.next()) {
    if (reader.offset < storedCount) continue;
    // A flow must stay in one batch, so each starts a piece.
    if (builder.recordCount > 0 && flowNodeOf({ headers: reader.headers() })?.index === 0) finishPiece();
    if (append()) continue;
    finishPiece();
    append();
  }
  finishPiece();
  return pieces;
}

// Sends what a resumed run still has to send of its checkpointed batches. A batch is split if
// the target's size limit has been lowered. Each record keeps its sequence number, so the leader
// never stores both a batch and a piece of it.

import type { RawBatch } from "@varve/client";
import { expectedSequenceIn, hasCode, ignoring } from "@varve/model";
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
import { type LogRange, nonEmpty, offsetsAfter, withoutExpired } from "../range.ts";
import { batchesOfProducer, readRange } from "../reader.ts";
import type { BatchSender } from "./batch-sender.ts";
import { outputRange, type TopicState } from "./topic-state.ts";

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
  for (const [partition, { end, sequence }] of await findStored(context, topic, state, [...queues.keys()])) {
    dropUpTo(queues.get(partition)!, sequenceMinus(sequence, 1));
    state.partitions[partition]!.end = end;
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
    if (hasCode(error, "TOPIC_AUTHORIZATION_FAILED")) return false;
    throw error;
  }
}

/**
 * Reads partitions of the target for the offset and the sequence that follow the replay's last stored batch. It leaves
 * out those with no batch after the last acknowledged one, and all if the user may not read the target.
 */
export async function findStored(
  context: Context,
  topic: string,
  state: TopicState,
  partitions: readonly number[],
): Promise<ReadonlyMap<number, { readonly end: number; readonly sequence: number }>> {
  const found = new Map<number, { end: number; sequence: number }>();
  async function search(range: LogRange): Promise<void> {
    for await (const { partition, records } of readRange(context, range)) {
      const { bytes } = records;
      for (const at of batchesOfProducer(bytes, state.producerId)) {
        const sequence = sequencePlus(baseSequenceOf(bytes, at), lastOffsetDeltaOf(bytes, at) + 1);
        found.set(partition, { end: lastOffsetOf(bytes, at) + 1, sequence });
        if (sequence === state.partitions[partition]!.sequence) return;
      }
    }
  }
  for (const range of await unconfirmedRanges(context, topic, state, partitions))
    await search(range).catch(ignoring("TOPIC_AUTHORIZATION_FAILED"));
  return found;
}

/** Returns a range for each partition of the target that retains offsets after the replay's last acknowledged batch. */
async function unconfirmedRanges(
  context: Context,
  topic: string,
  state: TopicState,
  partitions: readonly number[],
): Promise<LogRange[]> {
  const confirmed = partitions.map((partition) => ({ partition, until: state.partitions[partition]!.end }));
  const unconfirmed = outputRange(topic, state, await offsetsAfter(context, topic, confirmed));
  const retained = await withoutExpired(context, unconfirmed, true);
  return nonEmpty(retained.partitions).map((each) => ({ ...retained, partitions: [each] }));
}

/** The sequence that the leader expects next, if `error` says that a batch was out of order. */
export function expectedSequenceOf(error: unknown): number | undefined {
  return hasCode(error, "OUT_OF_ORDER_SEQUENCE_NUMBER") ? expectedSequenceIn(error.message) : undefined;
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

// Sends one partition's chunks to its new leader, from where its log ends.

import { type Compression, joinBytes, type Offset, type PartitionId, retiredProducerId } from "@varve/model";
import {
  baseOffsetOf,
  baseSequenceOf,
  batchSize,
  buildGapBatch,
  producerEpochOf,
  producerIdOf,
  readBatchHeader,
  stampProducer,
  translateBatches,
} from "@varve/record";
import { mapInOrder, release, runInSteps } from "@varve/runtime";
import { batchPositions, bytesOf, type Chunk } from "./chunk.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { PartitionLoss, TransactionRange } from "./losses.ts";
import type { BackedUpPartition } from "./manifest.ts";
import type { Repository } from "./repository.ts";
import type { Transfer } from "./transfer.ts";

export interface RestoreContext {
  readonly view: ClusterView;
  readonly repository: Repository;
  readonly transfer: Transfer;
  readonly clusterId: string;
  /**
   * Whether the topic gets a new id in a cluster that is in use. Its batches' producer ids are then rewritten,
   * so that they cannot collide with that cluster's, and so are the headers that name the old topic id.
   */
  readonly isNewTopic: boolean;
  readonly signal: AbortSignal;
}

export interface PartitionRestore extends BackedUpPartition {
  readonly from: PartitionId;
  readonly to: PartitionId;
  readonly restoreId: string;
  /**
   * The records that cannot be restored because parts of the backup are missing or corrupt. Their
   * offsets stay empty. Undefined if nothing is lost.
   */
  readonly loss: PartitionLoss | undefined;
  /**
   * Whether the bytes that an interrupted restore had written to this partition have been added to the reported
   * progress.
   */
  hasStarted: boolean;
}

/** The largest record batch that a restore sends in one request. A larger one is sent in two halves. */
const wholeBytesMax = 8_388_608;
const gapOffsetsMax = 2 ** 31;
const noBatches = new Uint8Array(0);

export async function restorePartition(context: RestoreContext, partition: PartitionRestore): Promise<void> {
  const { view, repository, transfer } = context;
  const { to: id, restoreId, chunks, startOffset, endOffset, loss } = partition;
  if (endOffset === 0) return;
  // The leader commits each request while the next one travels, and everything before the last response.
  let previousEndOffset: Offset | undefined;
  const send = async (batches: Uint8Array, start?: Offset, half = 0) => {
    const request = { id, restoreId, batches, startOffset: start, half, previousEndOffset };
    previousEndOffset = await view.onLeader(id, "restoring records", (api, signal) =>
      api.restoreBatches(request, signal),
    );
    return previousEndOffset;
  };
  const fillUpTo = async (from: number, below: number, leaderEpoch: number) => {
    for (let at = from; at < below;) {
      const gap = {
        baseOffset: at,
        lastOffset: Math.min(below, at + gapOffsetsMax) - 1,
        leaderEpoch,
        maxTimestamp: -1,
      };
      at = await send(buildGapBatch(gap, repository.ports.compression));
    }
  };
  const end = await send(noBatches);
  // A log has no holes, so gap batches lead up to its first record. They are deleted at the end.
  await fillUpTo(end, chunks[0]?.baseOffset ?? endOffset, 0);
  const restoredCount = chunks.filter((chunk) => chunk.endOffset <= end).length;
  if (!partition.hasStarted) transfer.bytes += bytesOf(chunks.slice(0, restoredCount));
  partition.hasStarted = true;
  const loaded = mapInOrder(
    [...chunks.entries()].slice(restoredCount),
    async ([at, chunk]) => ({
      at,
      chunk,
      bytes: loss?.chunks.has(chunk) ? undefined : await load(context, partition, chunk),
    }),
    { tasksMax: 2, discard: ({ bytes }) => bytes && release(bytes) },
  );
  for await (const { at, chunk, bytes } of loaded) {
    if (bytes === undefined) {
      // With a later epoch, a consumer whose offset is in the gap would take the log for truncated.
      await fillUpTo(Math.max(end, chunk.baseOffset), chunk.endOffset, chunks[at - 1]?.lastEpoch ?? 0);
      continue;
    }
    for (const batches of split(bytes, transfer.requestBytes)) {
      if (batches.length <= wholeBytesMax) await send(batches);
      else {
        await send(batches.subarray(0, batches.length >> 1), undefined, 1);
        await send(batches.subarray(batches.length >> 1), undefined, 2);
      }
      await transfer.add(batches.length);
    }
    release(bytes);
  }
  await send(noBatches, startOffset);
}

async function load(
  { repository, clusterId, isNewTopic, signal }: RestoreContext,
  { from, to, loss }: PartitionRestore,
  chunk: Chunk,
): Promise<Uint8Array> {
  const { clock, compression } = repository.ports;
  const stored = await repository.getChunk(clusterId, from, chunk, signal);
  const kept = loss?.transactions.length ? withoutTransactions(stored, loss.transactions, compression) : stored;
  if (!isNewTopic) return kept;
  const translated = await runInSteps(
    clock,
    translateBatches(kept, { from: from.topicId, to: to.topicId }, compression),
  );
  if (translated !== undefined) release(kept);
  const bytes = translated ?? kept;
  for (const at of batchPositions(bytes)) {
    if (producerIdOf(bytes, at) < 0) continue;
    const producer = {
      id: retiredProducerId(producerIdOf(bytes, at)),
      epoch: producerEpochOf(bytes, at),
      baseSequence: baseSequenceOf(bytes, at),
    };
    stampProducer(bytes, at, producer, compression);
  }
  return bytes;
}

/**
 * Copies record batches, but replaces those of the given transactions by empty batches with the same
 * offsets. Returns the input buffer to its pool.
 */
function withoutTransactions(
  bytes: Uint8Array,
  transactions: readonly TransactionRange[],
  compression: Compression,
): Uint8Array {
  const batches = Array.from(batchPositions(bytes), (at) => {
    const offset = baseOffsetOf(bytes, at);
    const isLeftOut = transactions.some(
      ({ producerId, baseOffset, endOffset }) =>
        producerId === producerIdOf(bytes, at) && baseOffset <= offset && offset < endOffset,
    );
    return isLeftOut
      ? buildGapBatch(readBatchHeader(bytes, at), compression)
      : bytes.subarray(at, at + batchSize(bytes, at));
  });
  const joined = joinBytes(batches);
  release(bytes);
  return joined;
}

/**
 * Splits `bytes` at batch boundaries into pieces of at most `bytesMax`. A larger batch is a piece
 * by itself.
 */
function* split(bytes: Uint8Array, bytesMax: number): Generator<Uint8Array> {
  let start = 0;
  for (const at of batchPositions(bytes)) {
    if (at === start || at + batchSize(bytes, at) - start <= bytesMax) continue;
    yield bytes.subarray(start, at);
    start = at;
  }
  yield bytes.subarray(start);
}

// Sends one partition's chunks to its new leader, from where its log ends.

import { ClusterError, type Offset, type PartitionId, retiredProducerId } from "@varve/model";
import {
  baseSequenceOf,
  batchHeaderBytes,
  batchSize,
  buildGapBatch,
  producerEpochOf,
  producerIdOf,
  stampProducer,
} from "@varve/record";
import { release } from "@varve/runtime";
import type { Chunk } from "./chunk.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { BackedUpPartition } from "./manifest.ts";
import type { Repository } from "./repository.ts";
import type { Transfer } from "./transfer.ts";

export interface RestoreContext {
  readonly view: ClusterView;
  readonly repository: Repository;
  readonly transfer: Transfer;
  readonly clusterId: string;
  /** The cluster has producers of its own, whose ids must not be taken for those in the batches. */
  readonly retiresProducers: boolean;
  readonly signal: AbortSignal;
}

export interface PartitionRestore extends BackedUpPartition {
  readonly from: PartitionId;
  readonly to: PartitionId;
  readonly restoreId: string;
}

const requestBytes = 4_194_304;
const gapOffsetsMax = 2 ** 31;
const noBatches = new Uint8Array(0);

export async function restorePartition(context: RestoreContext, partition: PartitionRestore): Promise<void> {
  const { view, repository, transfer } = context;
  const { to: id, restoreId, chunks, startOffset, endOffset } = partition;
  if (endOffset === 0) return;
  const send = (batches: Uint8Array, start?: Offset, half = 0) =>
    view.onLeader(id, "restoring records", (api, signal) =>
      api.restoreBatches({ id, restoreId, batches, startOffset: start, half }, signal),
    );
  let end = await send(noBatches);
  // A log has no holes, so gap batches lead up to its first record. They are deleted at the end.
  for (const first = chunks[0]?.baseOffset ?? endOffset; end < first; ) {
    const gap = {
      baseOffset: end,
      lastOffset: Math.min(first, end + gapOffsetsMax) - 1,
      leaderEpoch: 0,
      maxTimestamp: -1,
    };
    end = await send(buildGapBatch(gap, repository.ports.compression));
  }
  const missing = chunks.filter((chunk) => chunk.endOffset > end);
  let next = missing[0] && load(context, partition.from, missing[0]);
  for (let at = 1; next !== undefined; at += 1) {
    const bytes: Uint8Array = await next;
    next = missing[at] && load(context, partition.from, missing[at]!);
    // It is awaited only if these requests succeed.
    next?.catch(() => {});
    for (const batches of split(bytes, transfer.stepBytes(requestBytes))) {
      if (batches.length <= 2 * requestBytes) await send(batches);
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
  { repository, clusterId, retiresProducers, signal }: RestoreContext,
  id: PartitionId,
  chunk: Chunk,
): Promise<Uint8Array> {
  const bytes = await repository.getChunk(clusterId, id, chunk, signal);
  if (!retiresProducers) return bytes;
  for (let at = 0; at < bytes.length; at += sizeAt(bytes, at)) {
    if (producerIdOf(bytes, at) < 0) continue;
    const producer = {
      id: retiredProducerId(producerIdOf(bytes, at)),
      epoch: producerEpochOf(bytes, at),
      baseSequence: baseSequenceOf(bytes, at),
    };
    stampProducer(bytes, at, producer, repository.ports.compression);
  }
  return bytes;
}

/** Into whole batches. Only a single batch exceeds `bytesMax`. */
function* split(bytes: Uint8Array, bytesMax: number): Generator<Uint8Array> {
  let start = 0;
  for (let at = 0; at < bytes.length; at += sizeAt(bytes, at)) {
    if (at === start || at + sizeAt(bytes, at) - start <= bytesMax) continue;
    yield bytes.subarray(start, at);
    start = at;
  }
  yield bytes.subarray(start);
}

function sizeAt(bytes: Uint8Array, at: number): number {
  const size = at + batchHeaderBytes <= bytes.length ? batchSize(bytes, at) : 0;
  if (size >= batchHeaderBytes && at + size <= bytes.length) return size;
  throw new ClusterError("CORRUPT_MESSAGE", "a chunk of the backup does not hold whole batches");
}

// Works out what a resumed run still has to send of its checkpointed batches. A batch is split if
// the target's size limit has been lowered. Each record keeps its sequence number, so the leader
// never stores both a batch and a piece of it.

import type { RawBatch } from "@varve/client";
import {
  attributesOf,
  BatchBuilder,
  baseSequenceOf,
  codecOf,
  lastOffsetDeltaOf,
  producerEpochOf,
  producerIdOf,
  RecordReader,
  recordCountOf,
  sequenceMinus,
  sequencePlus,
} from "@varve/record";
import type { Context } from "../context.ts";

export interface PendingBatch extends RawBatch {
  /** The number of leading records that an earlier run has stored as pieces. Default 0. */
  readonly storedCount?: number;
}

/** Removes all records from a partition's queue up to the end of the stored batch at `at`. */
export function dropStored(queue: PendingBatch[], stored: Uint8Array, at: number): void {
  const lastSequence = sequencePlus(baseSequenceOf(stored, at), lastOffsetDeltaOf(stored, at));
  for (const [index, pending] of queue.entries()) {
    const storedCount = sequenceMinus(lastSequence, baseSequenceOf(pending.batch, 0)) + 1;
    const count = recordCountOf(pending.batch, 0);
    if (storedCount > count) continue;
    queue.splice(0, index + 1);
    if (storedCount < count) queue.unshift({ ...pending, storedCount });
    return;
  }
}

/** @returns the unstored records in batches of at most `bytesMax`. A lone record may exceed that. */
export function splitToFit(
  { varve }: Context,
  { storedCount = 0, ...whole }: PendingBatch,
  bytesMax: number,
): RawBatch[] {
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
    pieces.push({ ...whole, batch: builder.finish({ codec, producer, uncompressedBytesMax: bytesMax }) });
  }

  const reader = new RecordReader(compression);
  const append = () => builder.append(reader.timestamp, reader.key, reader.value, reader.headers());
  reader.open(batch, 0);
  while (reader.next()) {
    if (reader.offset < storedCount || append()) continue;
    finishPiece();
    append();
  }
  finishPiece();
  return pieces;
}

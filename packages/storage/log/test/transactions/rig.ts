// Builds transactional batches and markers, and reads a log as a read-committed consumer does.

import { type Offset, transactionalProducerId } from "@varve/model";
import { buildEndTransactionMarker, CommittedFilter, type TransactionOutcome } from "@varve/record";
import type { PartitionLog } from "../../src/log.ts";
import { batchOf, type Entry, recordsIn, type Stored } from "../compaction/rig.ts";
import { at } from "../harness.ts";
import { batchesOf, compression } from "../segments/harness.ts";

export function producerId(number: number): number {
  return transactionalProducerId(number, 0);
}

/** A batch that continues the sequence which `log` knows for this producer and epoch. */
export function dataOf(log: PartitionLog, id: number, entries: readonly Entry[], epoch = 0): Uint8Array {
  const known = log.producer(id);
  const baseSequence = known?.epoch === epoch ? (known.lastSequences.at(-1) ?? -1) + 1 : 0;
  return batchOf(entries, 0, { producer: { id, epoch, baseSequence }, isTransactional: true });
}

export function markerOf(id: number, outcome: TransactionOutcome, producerEpoch = 0, coordinatorEpoch = 0): Uint8Array {
  const place = { baseOffset: 0, leaderEpoch: 0, timestampMs: 0 };
  return buildEndTransactionMarker({ outcome, producerId: id, producerEpoch, coordinatorEpoch }, place, compression);
}

/** The visible records in [from, below), read `bytesMax` at a time. */
export async function readCommitted(
  log: PartitionLog,
  from: number,
  below: Offset,
  bytesMax = 1_048_576,
): Promise<Stored[]> {
  const visible: Uint8Array[] = [];
  for (let next = at(from); next < below;) {
    const read = await log.readCommitted(next, bytesMax, below);
    if (read.kind !== "batches") throw new Error(`the read at ${next} returned ${read.kind}`);
    const filter = new CommittedFilter(read.aborted);
    visible.push(...batchesOf(read).filter((batch) => !filter.drops(batch, 0)));
    next = read.nextOffset;
  }
  return recordsIn(visible).filter(({ offset }) => offset >= from);
}

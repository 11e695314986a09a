// Restores the producer state at an offset from the newest snapshot and the batches after it.

import type { Offset } from "@varve/model";
import { baseOffsetOf } from "@varve/record";
import { readSideFile } from "../../io/files.ts";
import { segmentPath } from "../../layout/names.ts";
import { decodeProducerSnapshot, type ProducerSnapshot, snapshotBytesMax } from "../../producers/producer-snapshot.ts";
import type { ProducerTable } from "../../producers/producers.ts";
import { findScanStart } from "../scanning/scan-start.ts";
import { scanSkippingCorrupt } from "../scanning/skip-corrupt.ts";
import type { LogState, SegmentView } from "../state/state.ts";

/** A producer snapshot and the offset at which it was taken. */
export interface TakenSnapshot extends ProducerSnapshot {
  readonly offset: Offset;
}

/**
 * Returns the newest valid producer snapshot at or below `offset` for which `accepts` holds. If there is none, it
 * returns an empty one at the first segment's base.
 */
export async function newestSnapshot(
  state: LogState,
  offset: number,
  accepts: (snapshot: ProducerSnapshot) => boolean = () => true,
): Promise<TakenSnapshot> {
  const first = Math.min(state.segments[0]!.base, offset);
  // A snapshot below the first segment misses the deleted batches, so its sequences could be stale.
  for (const taken of state.snapshots.filter((snapshot) => first <= snapshot && snapshot <= offset).reverse()) {
    const decoded = await readSnapshot(state, taken);
    if (decoded !== undefined && accepts(decoded)) return { ...decoded, offset: taken as Offset };
  }
  return { producers: [], restart: undefined, offset: first as Offset };
}

/** Reads the producer snapshot at `offset`. Undefined if it is missing or invalid. */
export async function readSnapshot(state: LogState, offset: number): Promise<ProducerSnapshot | undefined> {
  const { disk, compression, clock } = state.context.ports;
  const bytes = await readSideFile(disk, segmentPath(state.directory, offset, "snapshot"), snapshotBytesMax);
  return bytes === undefined
    ? undefined
    : decodeProducerSnapshot(bytes, compression, clock.monotonicMs(), state.holdsKafkaTransactions);
}

/**
 * Replaces the contents of a producer table with a snapshot's, so that the batches after the snapshot can be
 * replayed.
 */
export function loadSnapshot(state: LogState, producers: ProducerTable, snapshot: TakenSnapshot): void {
  // Compaction may have removed the markers of these transactions. All of them have ended, and their
  // aborted records below the snapshot are gone; any later record opens its transaction again.
  if (snapshot.offset < state.cleaner.cleanedOffset)
    for (const producer of snapshot.producers) producer.transactionStart = -1;
  producers.load(snapshot, state.context.ports.clock.monotonicMs());
}

/**
 * Rebuilds the log's producer state at `end` from a snapshot and the batches after it.
 * @param snapshot taken at or below `end`.
 * @param segments hold the batches between it and `end`.
 */
export async function restoreProducers(
  state: LogState,
  snapshot: TakenSnapshot,
  segments: readonly SegmentView[],
  end: number,
): Promise<void> {
  loadSnapshot(state, state.producers, snapshot);
  const nowMs = state.context.ports.clock.monotonicMs();
  for (const segment of segments) {
    if (segment.end <= snapshot.offset) continue;
    if (segment.base >= end) return;
    state.producers.transactions.aborts.dropBelow(segment.base);
    // A scan from the segment's start needs no index, whose file may not exist yet.
    const isWhole = snapshot.offset <= segment.base;
    const from = isWhole ? { bytes: 0, offset: segment.base } : await findScanStart(state, segment, snapshot.offset);
    await scanSkippingCorrupt(state, segment, from, segment.bytes, (bytes, at) => {
      const baseOffset = baseOffsetOf(bytes, at);
      if (baseOffset >= end) return "stop-before";
      if (baseOffset >= snapshot.offset) state.producers.note(bytes, at, nowMs);
      return "continue";
    });
  }
}

// Restores the producer state at an offset from the newest snapshot and the batches after it.

import type { Offset } from "@varve/model";
import { baseOffsetOf } from "@varve/record";
import { readSideFile } from "../io/files.ts";
import { segmentPath } from "./names.ts";
import { decodeProducerSnapshot, type ProducerSnapshot, snapshotBytesMax } from "./producer-snapshot.ts";
import type { Producer } from "./producers.ts";
import { findScanStart } from "./scan-start.ts";
import { scanSkippingCorrupt } from "./skip-corrupt.ts";
import type { LogState, SegmentView } from "./state.ts";

/** A snapshot and the offset it was taken at. */
export interface TakenSnapshot extends ProducerSnapshot {
  readonly offset: Offset;
}

/**
 * @returns the newest valid, accepted snapshot at or below `offset`, or an empty one at the first
 * segment.
 */
export async function newestSnapshot(
  state: LogState,
  offset: number,
  accepts: (snapshot: ProducerSnapshot) => boolean = () => true,
): Promise<TakenSnapshot> {
  const { disk, compression, clock } = state.context.ports;
  const first = Math.min(state.segments[0]!.base, offset);
  // A snapshot below the first segment misses the deleted batches, so its sequences could be stale.
  for (const taken of state.snapshots.filter((snapshot) => first <= snapshot && snapshot <= offset).reverse()) {
    const bytes = await readSideFile(disk, segmentPath(state.directory, taken, "snapshot"), snapshotBytesMax);
    const decoded = bytes === undefined ? undefined : decodeProducerSnapshot(bytes, compression, clock.monotonicMs());
    if (decoded !== undefined && accepts(decoded)) return { ...decoded, offset: taken as Offset };
  }
  return { producers: [], restart: undefined, offset: first as Offset };
}

/**
 * @param snapshot taken at or below `end`.
 * @param segments hold the batches between it and `end`.
 */
export async function restoreProducers(
  state: LogState,
  snapshot: TakenSnapshot,
  segments: readonly SegmentView[],
  end: number,
): Promise<void> {
  state.producers.clear();
  for (const producer of [...snapshot.producers].sort(byLastWrite)) state.producers.restore(producer);
  const nowMs = state.context.ports.clock.monotonicMs();
  if (snapshot.evicted !== undefined) state.producers.evicted.add(snapshot.evicted, nowMs, nowMs);
  for (const segment of segments) {
    if (segment.end <= snapshot.offset) continue;
    if (segment.base >= end) return;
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

/** Snapshots are sorted by id, but the table evicts in insertion order. */
function byLastWrite(one: Producer, other: Producer): number {
  return (one.lastOffsets.at(-1) ?? -1) - (other.lastOffsets.at(-1) ?? -1);
}

// Finds the first batch at or after a timestamp: by each segment's max timestamp, then the time
// index, then a scan. The caller finds the record within the batch.

import type { Offset } from "@varve/model";
import { batchSize, lastOffsetOf, maxTimestampOf } from "@varve/record";
import { timeFormat } from "../../layout/sparse-index.ts";
import type { ReadResult } from "../../log.ts";
import { timeEntryAtOrBelow } from "../scanning/index-lookup.ts";
import { rebuildIndex } from "../scanning/rebuild-indexes.ts";
import type { ClosedSegment } from "../state/segment.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { readLog } from "./read.ts";
import { contradictsBatch, maxTimestampOfClosed } from "./time-bounds.ts";

/** The size of each disk read in a search by timestamp. */
const searchBytes = 65_536;

/** Finds the first batch with a max timestamp ≥ `timestampMs`. Implements `PartitionLog.findByTime`. */
export async function findByTime(
  state: LogState,
  timestampMs: number,
  below: Offset,
  from: Offset = state.logStart,
): Promise<ReadResult | undefined> {
  const { generation } = state;
  const start = Math.max(from, state.logStart) as Offset;
  // The oldest segment is missing; the read reports that as corruption.
  if (start < Math.min(state.segments[0]!.base, below)) return readLog(state, start, 1, below);
  for (const segment of state.segments) {
    if (segment.end <= start) continue;
    if (segment.base >= below) return undefined;
    const isActive = segment === state.active;
    const maxTimestampMs = isActive
      ? state.active.maxTimestampMs
      : await maxTimestampOfClosed(state, segment as ClosedSegment);
    if (state.generation !== generation) return findByTime(state, timestampMs, below, from);
    if (maxTimestampMs < timestampMs && isActive) continue;
    const found =
      maxTimestampMs < timestampMs
        ? await missingAfter(state, segment as ClosedSegment, start, below)
        : await searchSegment(state, segment, timestampMs, below, start);
    if (state.generation !== generation) return findByTime(state, timestampMs, below, from);
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Returns a corruption result if records are missing between a closed segment's last batch and the next segment. A
 * search by time must report them, since the segment's max timestamp does not cover them.
 */
async function missingAfter(
  state: LogState,
  segment: ClosedSegment,
  start: Offset,
  below: Offset,
): Promise<ReadResult | undefined> {
  if (segment.reachesEnd) return undefined;
  const last = (segment.end - 1) as Offset;
  segment.reachesEnd = (await readLog(state, last, 1, segment.end)).kind === "batches";
  const range = state.corruption.at(last);
  // The max timestamp does cover corrupt batches inside the file.
  if (range === undefined || range.error.position < segment.bytes || range.from >= below) return undefined;
  return { kind: "damaged", ...range, from: Math.max(range.from, start) as Offset };
}

async function searchSegment(
  state: LogState,
  segment: SegmentView,
  timestampMs: number,
  below: Offset,
  start: Offset,
): Promise<ReadResult | undefined> {
  const { generation } = state;
  let entry = await timeEntryAtOrBelow(state, segment, timestampMs);
  if (entry !== undefined && (await contradictsBatch(state, segment, entry, generation))) {
    await rebuildIndex(state, segment, timeFormat, "an entry does not match its batch");
    entry = await timeEntryAtOrBelow(state, segment, timestampMs);
  }
  let offset = Math.max(start, state.logStart, entry?.lastOffset ?? segment.base) as Offset;
  while (offset < segment.end && offset < below) {
    if (state.generation !== generation) return undefined;
    const result = await readLog(state, offset, searchBytes, below);
    if (result.kind !== "batches") return result.kind === "damaged" ? result : undefined;
    const found = firstAtOrAfter(result.chunks, timestampMs);
    if (found !== undefined) return found;
    if (result.nextOffset === offset) return undefined;
    offset = result.nextOffset;
  }
  return undefined;
}

function firstAtOrAfter(chunks: readonly Uint8Array[], timestampMs: number): ReadResult | undefined {
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      if (maxTimestampOf(chunk, at) < timestampMs) continue;
      const batch = chunk.subarray(at, at + batchSize(chunk, at));
      return {
        kind: "batches",
        chunks: [batch],
        byteLength: batch.length,
        nextOffset: (lastOffsetOf(batch, 0) + 1) as Offset,
      };
    }
  }
  return undefined;
}

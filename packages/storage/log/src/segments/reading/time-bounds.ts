// Reads a closed segment's max timestamp from its time index. The entry is verified against its
// batch, because the index has no checksum and retention deletes data based on it.

import type { Offset } from "@varve/model";
import { lastOffsetOf, maxTimestampOf } from "@varve/record";
import { timeFormat } from "../../layout/sparse-index.ts";
import { lastTimeEntry, type TimeEntry } from "../scanning/index-lookup.ts";
import { rebuildIndex } from "../scanning/rebuild-indexes.ts";
import type { ClosedSegment } from "../state/segment.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { readFromDisk } from "./read.ts";

/**
 * A closed segment's max timestamp, which is cached; -1 if no batch has one. The result is invalid if
 * `state.generation` changed during the call.
 */
export async function maxTimestampOfClosed(state: LogState, segment: ClosedSegment): Promise<number> {
  if (segment.maxTimestampMs !== undefined) return segment.maxTimestampMs;
  const { generation } = state;
  let entry = await lastTimeEntry(state, segment);
  if (await contradictsBatch(state, segment, entry, generation)) {
    await rebuildIndex(state, segment, timeFormat, "its last entry does not match its batch");
    entry = await lastTimeEntry(state, segment);
  }
  const maxTimestampMs = segment.maxTimestampMs ?? entry?.timestampMs ?? -1;
  if (state.generation === generation) segment.maxTimestampMs = maxTimestampMs;
  return maxTimestampMs;
}

/**
 * Whether a time index entry disagrees with the batch that it points to. Without an entry, whether the segment's
 * first batch has a timestamp, and so should have one.
 * @param generation the log's count of truncations and deletions at the index lookup. If it has changed, the
 * result is false, since the batch may have been removed or replaced.
 */
export async function contradictsBatch(
  state: LogState,
  segment: SegmentView,
  entry: TimeEntry | undefined,
  generation: number,
): Promise<boolean> {
  if (state.generation !== generation) return false;
  const result = await readFromDisk(state, (entry?.lastOffset ?? segment.base) as Offset, 1, segment.end);
  if (state.generation !== generation) return false;
  // Corrupt data does not disprove the entry, which may be the only way to reach later batches.
  if (result.kind === "damaged") return false;
  const batch = result.kind === "batches" ? result.chunks[0] : undefined;
  if (entry === undefined) return batch !== undefined && maxTimestampOf(batch, 0) >= 0;
  return (
    batch === undefined || lastOffsetOf(batch, 0) !== entry.lastOffset || maxTimestampOf(batch, 0) !== entry.timestampMs
  );
}

// Truncates or resets a log. The in-memory state changes first, without an await, so that reads never
// see a partial result. Nothing is synced here; the journal provides durability.

import { type Offset, readInt32, readInt64, toOffset } from "@varve/model";
import { baseOffsetOf, lastOffsetOf, maxTimestampOf } from "@varve/record";
import { DiskError } from "@varve/runtime";
import type { WriteFile } from "../../descriptors/write-file.ts";
import { openOrCreate, unlinkIfExists } from "../../io/files.ts";
import { unlessUnreadable } from "../../io/partial-read.ts";
import { segmentPath } from "../../layout/names.ts";
import { floorEntry, offsetFormat, timeFormat } from "../../layout/sparse-index.ts";
import { loadIndex } from "../scanning/index-lookup.ts";
import { rebuildsDone } from "../scanning/rebuild-indexes.ts";
import { findScanStart } from "../scanning/scan-start.ts";
import { readBatchAt, scanSkippingCorrupt } from "../scanning/skip-corrupt.ts";
import { dropCachedAborts } from "../snapshots/abort-index.ts";
import { newestSnapshot, restoreProducers } from "../snapshots/restore-producers.ts";
import { ActiveSegment } from "../state/segment.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { dropSnapshots } from "../syncing/side-files.ts";
import { syncsDone } from "../syncing/sync.ts";
import { truncateActiveFile } from "./truncate-file.ts";

/** The end of the last batch that survives a truncation. */
interface TruncationPoint {
  readonly segment: SegmentView;
  readonly bytes: number;
  readonly offset: Offset;
}

/** The log end that truncating to `end` would give. Implements `SegmentedLog.truncatedEnd`. */
export async function truncatedEnd(state: LogState, end: Offset): Promise<Offset> {
  return toOffset(Math.max(state.logStart, (await findTruncationPoint(state, end))?.offset ?? 0));
}

/** Truncates the log and its derived state, and returns the new end. Implements `SegmentedLog.truncate`. */
export async function truncateLog(state: LogState, end: Offset): Promise<Offset> {
  await quiesce(state);
  const point = await findTruncationPoint(state, end);
  if (point === undefined || point.offset < state.logStart) {
    await resetLog(state, state.logStart);
    return state.logStart;
  }
  if (point.offset < state.active.end) await truncateTo(state, point);
  else await removeResidue(state);
  return point.offset;
}

/** Empties the log and restarts it at `start`. Implements `SegmentedLog.reset`. */
export async function resetLog(state: LogState, start: Offset): Promise<void> {
  await quiesce(state);
  await state.cleaner.reset();
  const { clock } = state.context.ports;
  const active = new ActiveSegment(state.directory, start, clock.wallMs());
  // Create the new segment first: a log needs an open file, and a segment name to record its start.
  const file = await state.context.writeFiles.open(active.path, openOrCreate);
  const merged = state.cleaner.obsolete.splice(0).map((base) => ({ base, bytes: 0 }));
  const toDelete = [...state.segments, ...merged]
    .filter(({ base }) => base !== start)
    .map(({ base, bytes }) => ({ base, bytes }));
  const handles = [state.file, ...state.unsynced.sealed];
  state.closed = [];
  state.closedBytes = 0;
  state.active = active;
  state.file = file;
  state.logStart = start;
  state.producers.clear();
  state.isRestoringProducers = false;
  if (state.epochs.clear()) state.unsynced.epochs = true;
  state.unsynced.sealed = [];
  addResidue(state, toDelete);
  invalidateFrom(state, -1);
  for (const handle of handles) await handle.close();
  await truncateFiles(state, () => true);
  markDirty(state, 0);
}

/** Waits for running syncs and index rebuilds, so that the files can be changed. */
export async function quiesce(state: LogState): Promise<void> {
  await syncsDone(state);
  await rebuildsDone(state);
}

/** Deletes a segment's files, indexes first. */
export async function deleteSegment(state: Pick<LogState, "context" | "directory">, base: Offset): Promise<void> {
  const { files, indexes, ports } = state.context;
  for (const suffix of ["timeindex", "index", "txnindex", "log"] as const) {
    const path = segmentPath(state.directory, base, suffix);
    using _unpooled = files.bypass(path);
    indexes.delete(path);
    await files.forget(path);
    await unlinkIfExists(ports.disk, path);
    // A concurrent read may have reopened the file before the unlink.
    await files.forget(path);
  }
}

/**
 * Finds the end of the last batch that survives a truncation to `end`. A corrupt range counts as one batch, since
 * its boundaries are unknown.
 * @returns undefined if nothing survives.
 */
export async function findTruncationPoint(state: LogState, end: Offset): Promise<TruncationPoint | undefined> {
  const { active } = state;
  if (end >= active.end) return { segment: active, bytes: active.bytes, offset: active.end };
  const segment = state.segmentOf(end);
  if (segment === undefined) return undefined;
  if (end === segment.base) return { segment, bytes: 0, offset: segment.base };
  const from = await findScanStart(state, segment, end - 1);
  let point: TruncationPoint = { segment, ...from };
  const { readError } = await scanSkippingCorrupt(
    state,
    segment,
    from,
    segment.bytes,
    (batch, at, sizeBytes, position) => {
      const baseOffset = baseOffsetOf(batch, at) as Offset;
      if (lastOffsetOf(batch, at) >= end) {
        if (baseOffset <= end) point = { segment, bytes: position, offset: baseOffset };
        return "stop-before";
      }
      point = { segment, bytes: position + sizeBytes, offset: (lastOffsetOf(batch, at) + 1) as Offset };
      return "continue";
    },
  );
  // A read error may be transient, so it must not move the truncation point.
  if (readError !== undefined) throw readError;
  return point;
}

async function truncateTo(state: LogState, point: TruncationPoint): Promise<void> {
  const { segment } = point;
  const toDelete = state.segments.filter(({ base }) => base > segment.base).map(({ base, bytes }) => ({ base, bytes }));
  const kept = state.closed.filter(({ base }) => base < segment.base);
  const active = await reopenSegment(state, point);
  const snapshot = await newestSnapshot(state, point.offset);
  state.isRestoringProducers = true;
  await restoreProducers(
    state,
    snapshot,
    [...kept, { base: segment.base, path: segment.path, bytes: point.bytes, end: point.offset }],
    point.offset,
  );
  const { file, idle } = await takeHandles(state, segment);

  state.closed = kept;
  state.closedBytes = kept.reduce((sum, { bytes }) => sum + bytes, 0);
  state.active = active;
  state.file = file;
  state.producers.transactions.aborts.dropBelow(active.base);
  state.isRestoringProducers = false;
  if (state.epochs.truncateFromEnd(point.offset)) state.unsynced.epochs = true;
  addResidue(state, toDelete);
  invalidateFrom(state, point.offset);

  for (const handle of idle) await handle.close();
  await truncateFiles(state, (offset) => offset > point.offset);
  markDirty(state, point.bytes);
}

async function removeResidue(state: LogState): Promise<void> {
  if (state.residue === undefined) return;
  if (state.residue.isDiscardable) await state.context.deferral.beforeUnjournaledTruncation();
  await truncateFiles(state, (offset) => offset > state.active.end);
  markDirty(state, state.active.bytes);
}

/**
 * Remembers the data past the new log end that a truncation must remove, so that an interrupted truncation can be
 * retried.
 */
function addResidue(state: LogState, segments: readonly { readonly base: Offset; readonly bytes: number }[]): void {
  const known = state.residue?.segments.filter(({ base }) => base !== state.active.base) ?? [];
  state.residue = { activeFileBytes: state.file.size, segments: [...segments, ...known], isDiscardable: true };
}

/**
 * Removes the truncated data from the files. It deletes the newest segments first, so that the log stays
 * contiguous at every step.
 */
async function truncateFiles(state: LogState, isDropped: (offset: number) => boolean): Promise<void> {
  const toDelete = state.residue?.segments.map(({ base }) => base) ?? [];
  for (const base of toDelete.sort((a, b) => b - a)) await deleteSegment(state, base);
  await truncateActiveFile(state);
  await dropSnapshots(state, isDropped);
  state.residue = undefined;
}

/** Drops cached state for offsets at or above `end`; all of it if `end` is negative. */
function invalidateFrom(state: LogState, end: number): void {
  state.tail.truncate(end);
  state.corruption.keepWithin(0, end);
  if (state.lostFrom !== undefined && state.lostFrom >= end) state.lostFrom = undefined;
  state.hints.clear();
  state.context.files.verified?.forget(state.active.path);
  state.generation += 1;
  state.context.indexes.delete(state.active.offsets.path);
  state.context.indexes.delete(state.active.times.path);
  dropCachedAborts(state, state.active.base);
  if (state.scrubFrom > end) state.scrubFrom = state.logStart;
  const { position } = state;
  for (const sync of state.syncResults) if (end < 0 || sync.position.offset > position.offset) sync.position = position;
}

function markDirty(state: LogState, checkpointBytesMax: number): void {
  state.unsynced.active = true;
  state.unsynced.directory = true;
  state.checkpointBytes = Math.min(state.checkpointBytes, checkpointBytesMax);
}

/**
 * Prepares the files for a truncation into `segment`.
 * @returns the file of the new active segment, and the files to close.
 */
async function takeHandles(
  state: LogState,
  segment: SegmentView,
): Promise<{ file: WriteFile; idle: readonly WriteFile[] }> {
  const { unsynced } = state;
  if (segment === state.active) return { file: state.file, idle: [] };
  const own = unsynced.sealed.find(({ path }) => path === segment.path);
  const file = own ?? (await state.context.writeFiles.open(segment.path, openOrCreate));
  const staying = new Set(state.closed.filter(({ base }) => base < segment.base).map(({ path }) => path));
  const idle = [state.file, ...unsynced.sealed.filter(({ path }) => path !== segment.path && !staying.has(path))];
  unsynced.sealed = unsynced.sealed.filter(({ path }) => staying.has(path));
  return { file, idle };
}

/** Rebuilds the active segment's state from the last surviving index entry and the batches after it. */
async function reopenSegment(state: LogState, { segment, bytes, offset }: TruncationPoint): Promise<ActiveSegment> {
  const nowMs = state.context.ports.clock.wallMs();
  const fresh = new ActiveSegment(state.directory, segment.base, nowMs);
  if (bytes === 0) return fresh;
  const first = await unlessUnreadable(readBatchAt(state, segment, 0));
  const active = (await atLastEntry(state, segment, bytes, offset, nowMs)) ?? fresh;
  const from = { bytes: active.bytes, offset: active.bytes === 0 ? segment.base : undefined };
  const { readError } = await scanSkippingCorrupt(state, segment, from, bytes, (batch, at, sizeBytes, position) => {
    active.bytes = position;
    active.note(batch, at, sizeBytes, state.config["index.interval.bytes"]);
    return "continue";
  });
  if (readError !== undefined) throw readError;
  active.bytes = bytes;
  active.end = offset;
  if (first !== undefined && !(first instanceof DiskError)) active.firstTimestampMs = maxTimestampOf(first, 0);
  if (active.firstTimestampMs >= 0) active.openedMs = Math.min(nowMs, active.firstTimestampMs);
  return active;
}

/**
 * Rebuilds the state that a segment had just before its last indexed batch that survives a truncation, including
 * that batch's index entry. Undefined if there is no such batch, or the index does not match it.
 */
async function atLastEntry(
  state: LogState,
  segment: SegmentView,
  bytes: number,
  offset: Offset,
  nowMs: number,
): Promise<ActiveSegment | undefined> {
  const offsets = await loadIndex(state, segment, offsetFormat);
  const entry = floorEntry(offsetFormat, offsets, offsets.length / offsetFormat.entryBytes, offset - 1 - segment.base);
  const position = entry < 0 ? bytes : readInt32(offsets, entry * offsetFormat.entryBytes + 4);
  const batch = position >= bytes ? undefined : await unlessUnreadable(readBatchAt(state, segment, position));
  if (
    batch === undefined ||
    batch instanceof DiskError ||
    lastOffsetOf(batch, 0) !== segment.base + readInt32(offsets, entry * offsetFormat.entryBytes)
  )
    return undefined;
  const times = await loadIndex(state, segment, timeFormat);
  let timeEntries = times.length / timeFormat.entryBytes;
  while (timeEntries > 0 && segment.base + readInt32(times, timeEntries * timeFormat.entryBytes - 4) >= offset)
    timeEntries -= 1;
  const lastTime = (timeEntries - 1) * timeFormat.entryBytes;
  const maxTimestampMs = timeEntries === 0 ? -1 : readInt64(times, lastTime);
  return new ActiveSegment(state.directory, segment.base, nowMs, {
    segmentBase: segment.base,
    offset: baseOffsetOf(batch, 0) as Offset,
    bytes: position,
    firstTimestampMs: -1,
    maxTimestampMs,
    maxTimestampOffset: timeEntries === 0 ? -1 : segment.base + readInt32(times, lastTime + 8),
    indexedTimestampMs: maxTimestampMs,
    bytesSinceIndexEntry: 0,
    offsetEntries: entry + 1,
    timeEntries,
  });
}

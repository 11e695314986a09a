// Looks up entries in a segment's indexes, rebuilding one that is missing, short or inconsistent.
// Indexes have no checksum, so callers must verify an entry against its batch.

import { bisect, readInt32, readInt64 } from "@varve/model";
import { batchHeaderBytes } from "@varve/record";
import { readSideFile } from "../../io/files.ts";
import { segmentPath } from "../../layout/names.ts";
import { countConsistent, floorEntry, type IndexFormat, offsetFormat, timeFormat } from "../../layout/sparse-index.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { rebuildIndex } from "./rebuild-indexes.ts";
import { batchBytesMax } from "./scan.ts";

const noEntries = new Uint8Array(0);

/** An offset index entry: a batch's byte position and last offset. */
export interface IndexedBatch {
  readonly bytes: number;
  readonly lastOffset: number;
}

/** A time index entry: a timestamp and the last offset of its batch. */
export interface TimeEntry {
  readonly timestampMs: number;
  readonly lastOffset: number;
}

/** Looks up the last indexed batch of the segment whose last offset is at most `offset`. Undefined if there is none. */
export function indexedAtOrBelow(
  state: LogState,
  segment: SegmentView,
  offset: number,
): IndexedBatch | undefined | Promise<IndexedBatch | undefined> {
  const relative = offset - segment.base;
  if (segment === state.active) {
    const { pending, flushed } = state.active.offsets;
    const entry = floorEntry(offsetFormat, pending, pending.length / offsetFormat.entryBytes, relative);
    if (entry >= 0) return batchOf(segment, pending, entry);
    if (flushed === 0) return undefined;
  }
  return loadIndex(state, segment, offsetFormat).then((loaded) => {
    const entry = floorEntry(offsetFormat, loaded, loaded.length / offsetFormat.entryBytes, relative);
    return entry < 0 ? undefined : batchOf(segment, loaded, entry);
  });
}

/** Looks up the first indexed batch after the position `bytes`, if any. */
export async function indexedAfter(
  state: LogState,
  segment: SegmentView,
  bytes: number,
): Promise<IndexedBatch | undefined> {
  const loaded = await loadIndex(state, segment, offsetFormat);
  const parts = segment === state.active ? [loaded, state.active.offsets.pending] : [loaded];
  for (const part of parts) {
    const count = part.length / offsetFormat.entryBytes;
    const low = bisect(0, count, (at) => readInt32(part, at * offsetFormat.entryBytes + 4) <= bytes);
    if (low < count) return batchOf(segment, part, low);
  }
  return undefined;
}

/** Looks up the last time index entry at or below `timestampMs`. All earlier batches have smaller timestamps. */
export async function timeEntryAtOrBelow(
  state: LogState,
  segment: SegmentView,
  timestampMs: number,
): Promise<TimeEntry | undefined> {
  if (segment === state.active) {
    const { pending } = state.active.times;
    const entry = floorEntry(timeFormat, pending, pending.length / timeFormat.entryBytes, timestampMs);
    if (entry >= 0) return timeEntryOf(segment, pending, entry);
  }
  const loaded = await loadIndex(state, segment, timeFormat);
  return timeEntryOf(
    segment,
    loaded,
    floorEntry(timeFormat, loaded, loaded.length / timeFormat.entryBytes, timestampMs),
  );
}

/** Looks up the time index entry with a closed segment's max timestamp. Undefined if no batch has a timestamp. */
export async function lastTimeEntry(state: LogState, segment: SegmentView): Promise<TimeEntry | undefined> {
  const loaded = await loadIndex(state, segment, timeFormat);
  return timeEntryOf(segment, loaded, loaded.length / timeFormat.entryBytes - 1);
}

function timeEntryOf(segment: SegmentView, entries: Uint8Array, entry: number): TimeEntry | undefined {
  if (entry < 0) return undefined;
  const at = entry * timeFormat.entryBytes;
  return { timestampMs: readInt64(entries, at), lastOffset: segment.base + readInt32(entries, at + 8) };
}

function batchOf(segment: SegmentView, entries: Uint8Array, entry: number): IndexedBatch {
  const at = entry * offsetFormat.entryBytes;
  return { bytes: readInt32(entries, at + 4), lastOffset: segment.base + readInt32(entries, at) };
}

/** Loads an index file; for the active segment, only the flushed entries. Do not modify the result. */
export async function loadIndex(state: LogState, segment: SegmentView, format: IndexFormat): Promise<Uint8Array> {
  const { indexes, ports } = state.context;
  const path = segmentPath(state.directory, segment.base, format.suffix);
  const cached = indexes.get(path);
  if (cached !== undefined) return cached;
  const { generation } = state;
  const flushed = flushedEntries(state, segment, format);
  if (flushed === 0) return noEntries;
  // A valid index cannot have more entries than its segment has batches.
  const bytesMax = (Math.floor(segment.bytes / batchHeaderBytes) + 1) * format.entryBytes;
  const bytes = await readSideFile(ports.disk, path, bytesMax);
  const valid = bytes === undefined ? undefined : validEntries(state, segment, format, bytes, flushed);
  if (valid === undefined)
    return rebuildIndex(state, segment, format, `${path} is missing, unreadable or contradicts its segment`);
  // Do not cache the result if a flush, roll or truncation happened during the read.
  if (state.generation === generation && flushedEntries(state, segment, format) === flushed) indexes.set(path, valid);
  return valid;
}

/** The number of entries in the active segment's index file. Undefined for a closed segment. */
function flushedEntries(state: LogState, segment: SegmentView, format: IndexFormat): number | undefined {
  if (segment !== state.active) return undefined;
  return format === offsetFormat ? state.active.offsets.flushed : state.active.times.flushed;
}

function validEntries(
  state: LogState,
  segment: SegmentView,
  format: IndexFormat,
  bytes: Uint8Array,
  flushed: number | undefined,
): Uint8Array | undefined {
  const bounds = { offsets: segment.end - segment.base, bytes: segment.bytes };
  const consistentBytes = countConsistent(format, bytes, bounds) * format.entryBytes;
  if (flushed !== undefined) {
    const flushedBytes = flushed * format.entryBytes;
    return consistentBytes < flushedBytes ? undefined : bytes.subarray(0, flushedBytes);
  }
  if (consistentBytes !== bytes.length) return undefined;
  return format === offsetFormat && isTooShort(state, segment, bytes) ? undefined : bytes;
}

/** Whether an index lacks entries: more data follows its last one than the index interval allows. */
function isTooShort(state: LogState, segment: SegmentView, bytes: Uint8Array): boolean {
  const lastPosition = bytes.length === 0 ? 0 : readInt32(bytes, bytes.length - 4);
  return segment.bytes - lastPosition > batchBytesMax + state.config["index.interval.bytes"];
}

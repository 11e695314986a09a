// Rebuilds a segment's offset and time indexes from its readable batches.

import { getOrInsert } from "@varve/model";
import { isTransient } from "../../io/disk-errors.ts";
import { replaceFile } from "../../io/files.ts";
import { segmentPath } from "../../layout/names.ts";
import { type IndexFormat, offsetFormat, timeFormat } from "../../layout/sparse-index.ts";
import { ActiveSegment } from "../state/segment.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { scanSkippingCorrupt } from "./skip-corrupt.ts";

interface Rebuilt {
  readonly offsets: Uint8Array;
  readonly times: Uint8Array;
}

/**
 * Rebuilds and caches both indexes, and saves those of a closed segment. Concurrent calls share one
 * rebuild.
 * @returns the entries of the index in `format`.
 */
export async function rebuildIndex(
  state: LogState,
  segment: SegmentView,
  format: IndexFormat,
  because: string,
): Promise<Uint8Array> {
  state.rebuilding ??= new Map();
  const { rebuilding } = state;
  const running = getOrInsert(rebuilding, segment.base, () =>
    rebuild(state, segment, because).finally(() => rebuilding.delete(segment.base)),
  );
  const rebuilt = await running;
  return format === offsetFormat ? rebuilt.offsets : rebuilt.times;
}

async function rebuild(state: LogState, segment: SegmentView, because: string): Promise<Rebuilt> {
  const { ports, indexes } = state.context;
  ports.logger.warn("rebuilding an index from its segment", { segment: segment.path, because });
  const { generation } = state;
  const isActive = segment === state.active;
  // The active segment needs only its flushed entries; the rest are in memory.
  const scratch = new ActiveSegment(state.directory, segment.base, 0);
  const bytes = isActive ? flushedBytes(state) : segment.bytes;
  const { kind } = await scanSkippingCorrupt(
    state,
    segment,
    { bytes: 0, offset: segment.base },
    bytes,
    (batches, at, sizeBytes, position) => {
      // The scan may have skipped a corrupt batch.
      scratch.bytes = position;
      scratch.note(batches, at, sizeBytes, state.config["index.interval.bytes"]);
      return "continue";
    },
  );
  if (!isActive) scratch.indexMaxTimestamp();
  const rebuilt = { offsets: scratch.offsets.pending.slice(), times: scratch.times.pending.slice() };
  const isGone = () => !state.segments.some(({ base }) => base === segment.base);
  const isStale = () => state.generation !== generation || isActive !== (segment === state.active) || isGone();
  if (isStale()) return rebuilt;
  // Do not save a partial index: a later scan may get past the bad batch.
  const isComplete = kind !== "bad";
  for (const [format, entries] of [
    [offsetFormat, rebuilt.offsets],
    [timeFormat, rebuilt.times],
  ] as const) {
    const path = segmentPath(state.directory, segment.base, format.suffix);
    if (!isActive && isComplete) await saveIndex(state, path, entries);
    indexes.set(path, entries);
  }
  if (isActive || !isComplete) return rebuilt;
  state.unsynced.directory = true;
  const closed = state.closed.find(({ base }) => base === segment.base);
  if (closed !== undefined) closed.maxTimestampMs = scratch.maxTimestampMs;
  return rebuilt;
}

/**
 * Writes a rebuilt index to its file. It tolerates transient errors, so that reads work on a full disk using the
 * cached index.
 */
async function saveIndex({ context, directory }: LogState, path: string, entries: Uint8Array): Promise<void> {
  const { disk, logger } = context.ports;
  try {
    await replaceFile(disk, path, entries, true);
  } catch (error) {
    if (!isTransient(error)) throw error;
    logger.warn("could not save a rebuilt index", { folder: directory, path, error });
  }
}

/** The position of the active segment's first unflushed index entry, or else the segment's end. */
function flushedBytes(state: LogState): number {
  const { offsets, bytes } = state.active;
  if (offsets.pending.length === 0) return bytes;
  return new DataView(offsets.pending.buffer, offsets.pending.byteOffset).getInt32(4);
}

/** Waits for the running index rebuilds. Call it before changing segment files. */
export async function rebuildsDone(state: LogState): Promise<void> {
  await Promise.allSettled([...(state.rebuilding?.values() ?? []), ...(state.rebuildingSnapshots?.values() ?? [])]);
}

// Closes a log so that it reopens with at most a short scan, or deletes it.

import { DiskError } from "@varve/runtime";
import { unlinkIfExists } from "../../io/files.ts";
import { segmentPath } from "../../layout/names.ts";
import { dropCachedAborts } from "../snapshots/abort-index.ts";
import type { LogState } from "../state/state.ts";
import { writeCheckpoint } from "../syncing/side-files.ts";
import { syncLog } from "../syncing/sync.ts";
import { quiesce, truncateLog } from "../writing/truncate.ts";

/**
 * The most bytes that a log leaves for the next startup to scan. Reading this much costs less than writing two
 * indexes and a snapshot at shutdown.
 */
export const rescannedBytesMax = 16_384;

/** Syncs a log and closes its files. Implements `SegmentedLog.close`. */
export async function closeLog(state: LogState): Promise<void> {
  await quiesce(state);
  if (state.residue?.isDiscardable === true) await truncateLog(state, state.active.end);
  const { active, context } = state;
  if (state.residue === undefined && active.bytes > 0 && !prefersRescan(state)) {
    // As in Kafka, the time index ends with the segment's max timestamp.
    active.indexMaxTimestamp();
    if (state.version !== state.closedVersion) {
      await writeCheckpoint(state);
      state.unsynced.directory = true;
    }
  }
  await syncLog(state);
  for (const path of pathsOf(state)) await context.files.forget(path);
  state.tail.clear();
  dropIndexes(state);
  await state.file.close();
}

/**
 * Whether closing the log should skip writing a new snapshot, and leave the next startup to read the few batches
 * after the newest one. A truncation may have deleted that snapshot. A log with transactions always gets a new
 * one, since a corrupt marker would otherwise change an outcome.
 */
function prefersRescan({ context, active, checkpointBytes, generation, producers }: LogState): boolean {
  const scanBytes = active.bytes - (generation === 0 ? checkpointBytes : 0);
  return context.deferral.hasManyLogs && scanBytes <= rescannedBytesMax && producers.transactions.ended === undefined;
}

/** Closes a log and deletes its directory. Implements `SegmentedLog.drop`. */
export async function dropLog(state: LogState, dispose?: (directory: string) => Promise<void>): Promise<void> {
  await quiesce(state);
  const { disk } = state.context.ports;
  state.producers.clear();
  state.tail.clear();
  dropIndexes(state);
  for (const path of pathsOf(state)) await state.context.files.forget(path);
  if (!state.isClosed) {
    state.isClosed = true;
    for (const file of [state.file, ...state.unsynced.sealed]) await file.close();
    state.unsynced.sealed = [];
  }
  if (dispose !== undefined) return dispose(state.directory);
  try {
    for (const name of await disk.list(state.directory)) await unlinkIfExists(disk, `${state.directory}/${name}`);
    await disk.removeDirectory(state.directory);
  } catch (error) {
    // An earlier attempt may already have removed the directory.
    if (!(error instanceof DiskError && error.kind === "not-found")) throw error;
  }
}

/** The files that may have a read handle: the segments, and those whose deletion is still due. */
function pathsOf({ segments, residue, cleaner, directory }: LogState): readonly string[] {
  const bases = [...segments, ...(residue?.segments ?? [])].map(({ base }) => base);
  return [...bases, ...cleaner.obsolete].map((base) => segmentPath(directory, base, "log"));
}

function dropIndexes(state: LogState): void {
  for (const { base } of state.segments) {
    state.context.indexes.delete(segmentPath(state.directory, base, "index"));
    state.context.indexes.delete(segmentPath(state.directory, base, "timeindex"));
    dropCachedAborts(state, base);
  }
}

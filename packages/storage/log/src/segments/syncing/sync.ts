// Syncs a log's dirty segments and side files (indexes and producer snapshots), and reports the
// durable position.

import { isTransient, settleUnlessFatal } from "../../io/disk-errors.ts";
import { syncIfExists } from "../../io/files.ts";
import type { LogPosition, SyncScope } from "../../layout/position.ts";
import { type LogState, nothingUnsynced, type Unsynced } from "../state/state.ts";
import { writeEpochs } from "./epoch-file.ts";
import { checkpointWhenDue } from "./side-files.ts";

/** Syncs everything in a log that is dirty at the call. Implements `SegmentedLog.sync`. */
export async function syncLog(state: LogState, scope: SyncScope = "all"): Promise<LogPosition> {
  const pending = { position: state.position };
  state.syncResults.add(pending);
  try {
    const records = syncRecords(state);
    // Later syncs do not wait for the checkpoint, because acks may be waiting for them.
    const checkpoint = scope === "all" ? checkpointWhenDue(state) : undefined;
    await (checkpoint === undefined ? records : settleUnlessFatal([records, checkpoint]));
  } finally {
    state.syncResults.delete(pending);
  }
  return pending.position;
}

async function syncRecords(state: LogState): Promise<void> {
  const { unsynced, syncing } = state;
  state.unsynced = nothingUnsynced();
  const done = syncFiles(state, unsynced, syncing);
  state.syncing = done;
  try {
    await done;
  } finally {
    // Only overlapping syncs inherit a failure. A later one finds the files dirty again and
    // retries.
    if (state.syncing === done) state.syncing = Promise.resolve();
  }
}

/**
 * Fsyncs a log's changed files. It captures its work before the first await, so later writes belong to the next
 * sync.
 */
async function syncFiles(state: LogState, unsynced: Unsynced, before: Promise<void>): Promise<void> {
  const { disk } = state.context.ports;
  const epochs = unsynced.epochs ? [...state.epochs.entries] : undefined;
  const waits: Promise<void>[] = unsynced.sealed.map((file) => file.sync());
  if (unsynced.sideFiles.length > 0) waits.push(syncSideFiles(state, unsynced.sideFiles));
  if (unsynced.active) waits.push(state.file.sync());
  // A deferred segment makes the directory that the other files need.
  const inDirectory = (write: () => Promise<void>) => (state.file.exists ? write() : state.file.flush().then(write));
  let hasRenamed = false;
  if (epochs !== undefined) {
    const write = async () => {
      // The previous sync may be writing an older version of the file.
      await before.catch(() => {});
      hasRenamed = await writeEpochs(state, epochs);
    };
    waits.push(inDirectory(write));
  }
  if (unsynced.completeDirectory !== undefined) waits.push(inDirectory(unsynced.completeDirectory));
  try {
    // A transient error on a side file must not hide a fatal one.
    await settleUnlessFatal(waits);
    if (unsynced.directory || hasRenamed) await disk.syncDirectory(state.directory);
    if (epochs !== undefined) state.storedEpochs = epochs;
  } catch (error) {
    restoreUnsynced(state, unsynced);
    // Later syncs wait only for this one, so it must not settle before its predecessor.
    if (isTransient(error)) await before.catch(() => {});
    throw error;
  }
  try {
    // An earlier sync may still be covering data written before this call.
    await before;
  } finally {
    for (const file of unsynced.sealed) await file.close();
  }
}

/** Fsyncs indexes and snapshots one at a time, so that logs that roll together do not fill the thread pool. */
async function syncSideFiles({ context }: LogState, paths: readonly string[]): Promise<void> {
  for (const path of paths) await syncIfExists(context.ports.disk, path);
}

/** Marks the files of a failed sync as dirty again. */
function restoreUnsynced(state: LogState, taken: Unsynced): void {
  const { unsynced } = state;
  unsynced.contentBytes += taken.contentBytes;
  unsynced.active ||= taken.active;
  unsynced.sealed.unshift(...taken.sealed);
  unsynced.sideFiles.unshift(...taken.sideFiles);
  unsynced.epochs ||= taken.epochs;
  unsynced.directory ||= taken.directory;
  unsynced.completeDirectory ??= taken.completeDirectory;
}

/** Waits for running syncs and side file writes, ignoring their errors. */
export async function syncsDone(state: LogState): Promise<void> {
  await Promise.allSettled([state.syncing, state.checkpointing]);
}

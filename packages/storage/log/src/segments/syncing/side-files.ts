// Writes the side files, indexes and producer snapshots, which bound the scan at startup. No acked
// data depends on them: snapshots are checksummed, and record how much of each index is valid.

import type { Offset } from "@varve/model";
import { isTransient } from "../../io/disk-errors.ts";
import { replaceFile, unlinkIfExists } from "../../io/files.ts";
import { segmentPath } from "../../layout/names.ts";
import { encodeProducerSnapshot, type RestartPoint } from "../../producers/producer-snapshot.ts";
import type { ProducerTable } from "../../producers/producers.ts";
import type { LogState } from "../state/state.ts";

/**
 * How many producer snapshots are kept besides the newest and those at segment bases, so that one is below the
 * recovery point.
 */
const olderSnapshotsKept = 1;

/**
 * Starts writing the log's indexes and a producer snapshot, if enough was appended since the last time and no such
 * write is running.
 */
export function checkpointWhenDue(state: LogState): Promise<void> | undefined {
  if (state.changing.size > 0 || state.checkpointing !== undefined || !state.file.exists) return undefined;
  if (state.active.bytes - state.checkpointBytes < state.context.checkpointIntervalBytes) return undefined;
  const { logger } = state.context.ports;
  const done = writeCheckpoint(state).catch((error: unknown) => {
    if (!isTransient(error)) throw error;
    logger.warn("could not write indexes or a producer snapshot; the next startup will scan more", {
      folder: state.directory,
      error,
    });
  });
  state.checkpointing = done.finally(() => {
    state.checkpointing = undefined;
  });
  // Errors are reported through `done`; `checkpointing` only signals completion.
  state.checkpointing.catch(() => {});
  return done;
}

/** Writes the indexes and a producer snapshot for the current log end. Appends may continue meanwhile. */
export async function writeCheckpoint(state: LogState): Promise<void> {
  const { active, context } = state;
  const { disk } = context.ports;
  const offset = active.end;
  const [offsetEntries, timeEntries] = [active.offsets.count, active.times.count];
  const snapshot = encodeSnapshot(state, state.producers, active.restartPoint(state.epochs.entries));
  state.checkpointBytes = active.bytes;
  // The snapshot declares these index entries valid, so sync them first.
  for (const [index, entries] of [
    [active.offsets, offsetEntries],
    [active.times, timeEntries],
  ] as const) {
    if ((await index.flush(disk, context.indexes, entries, true)) === "created") state.unsynced.directory = true;
  }
  await writeSnapshot(state, offset, snapshot);
}

/**
 * Writes the remaining index entries of the active segment before it is rolled, and leaves their fsync to the
 * log's next sync.
 */
export async function sealIndexes(state: LogState): Promise<void> {
  const { active, context } = state;
  active.indexMaxTimestamp();
  for (const index of [active.offsets, active.times]) {
    await index.flush(context.ports.disk, context.indexes, index.count, false);
    state.unsynced.sideFiles.push(index.path);
  }
  state.unsynced.directory = true;
}

/** Writes the producer snapshot at the current log end, where a new segment begins. */
export async function writeBaseSnapshot(state: LogState): Promise<void> {
  const { active } = state;
  await writeSnapshot(state, active.end, encodeSnapshot(state, state.producers, undefined));
  // It must be synced: once earlier segments are deleted, it is the only record of their producers.
  state.unsynced.sideFiles.push(segmentPath(state.directory, active.end, "snapshot"));
  state.unsynced.directory = true;
}

/** Saves a rebuilt producer snapshot for a closed segment's end. */
export async function saveRebuiltSnapshot(state: LogState, offset: Offset, bytes: Uint8Array): Promise<void> {
  await writeSnapshot(state, offset, bytes);
  state.unsynced.directory = true;
}

export function encodeSnapshot(
  { context, isPromoted }: LogState,
  producers: ProducerTable,
  restart: RestartPoint | undefined,
): Uint8Array {
  const { compression, clock } = context.ports;
  const evicted = producers.evicted.bounds(clock.monotonicMs());
  return encodeProducerSnapshot(
    producers.all(),
    restart,
    compression,
    evicted,
    producers.transactions.ended,
    isPromoted,
  );
}

async function writeSnapshot(state: LogState, offset: Offset, bytes: Uint8Array): Promise<void> {
  const { disk } = state.context.ports;
  // Sync only when replacing a snapshot, which may be the only one. If a new one is lost, an older
  // one serves.
  await replaceFile(disk, segmentPath(state.directory, offset, "snapshot"), bytes, state.snapshots.includes(offset));
  if (!state.snapshots.includes(offset)) state.snapshots.push(offset);
  state.snapshots.sort((a, b) => a - b);
  const bases = new Set<number>(state.segments.map(({ base }) => base));
  bases.add(offset);
  const others = state.snapshots.filter((snapshot) => !bases.has(snapshot));
  await dropSnapshots(state, (snapshot) => others.slice(0, -olderSnapshotsKept).includes(snapshot));
}

/**
 * Deletes the producer snapshots that `isDropped` selects. The caller must sync the directory if a reappearing
 * snapshot would be wrong.
 */
export async function dropSnapshots(state: LogState, isDropped: (offset: number) => boolean): Promise<void> {
  for (const dropped of state.snapshots.filter(isDropped)) {
    await unlinkIfExists(state.context.ports.disk, segmentPath(state.directory, dropped, "snapshot"));
    state.snapshots = state.snapshots.filter((offset) => offset !== dropped);
  }
}

// Creates a log, or opens one at its trusted end, restoring its state from the newest snapshot and
// the batches after it. adopt.ts and truncate.ts handle data past the trusted end.

import type { Offset, TopicConfig } from "@varve/model";
import { baseOffsetOf, lastOffsetOf } from "@varve/record";
import { openOrCreate } from "../../io/files.ts";
import { segmentPath } from "../../layout/names.ts";
import type { Trusted } from "../../layout/position.ts";
import type { ProducerSnapshot } from "../../producers/producer-snapshot.ts";
import { collectEpochs, sameEpochs } from "../scanning/epoch-audit.ts";
import type { ScanEnd } from "../scanning/scan.ts";
import { scanSkippingCorrupt } from "../scanning/skip-corrupt.ts";
import { newestSnapshot, restoreProducers, type TakenSnapshot } from "../snapshots/restore-producers.ts";
import type { SegmentContext } from "../state/context.ts";
import { ActiveSegment, bytesSinceIndexEntryMax, type ClosedSegment, type FoundSegment } from "../state/segment.ts";
import { LogState, type SegmentView } from "../state/state.ts";
import { dropSnapshots } from "../syncing/side-files.ts";
import { type Inventory, takeInventory } from "./inventory.ts";
import { outsideSealed } from "./recover-compaction.ts";

/** The callbacks that create and complete a new log's directory later. A callback that fails is called again. */
export interface PendingDirectory {
  /**
   * Creates the log's directory before its segment is first used. If omitted, the directory exists and the segment
   * is created at once.
   */
  readonly make?: (() => Promise<void>) | undefined;
  /**
   * Finishes the log's directory, by writing its partition.metadata. It runs in the log's first sync, before the
   * directory's fsync.
   */
  readonly complete?: () => Promise<void>;
}

/** Creates the state and first segment of an empty log. See `createSegmentedLog`. */
export async function createLog(
  context: SegmentContext,
  directory: string,
  config: TopicConfig,
  logStart: Offset,
  { make, complete }: PendingDirectory,
): Promise<LogState> {
  const active = new ActiveSegment(directory, logStart, context.ports.clock.wallMs());
  const file =
    make === undefined
      ? await context.writeFiles.open(active.path, (disk, path) => disk.open(path, "create"))
      : context.writeFiles.createLater(active.path, make);
  const state = new LogState(context, directory, config, logStart, active, file);
  state.unsynced.directory = true;
  state.unsynced.completeDirectory = complete;
  return state;
}

/** Opens an existing log, up to the end of the part that is known to be intact (`trusted`). See `openSegmentedLog`. */
export async function openLog(
  context: SegmentContext,
  directory: string,
  config: TopicConfig,
  recoveryPoint: Trusted,
  logStart: Offset,
): Promise<LogState> {
  const inventory = await takeInventory(context, directory);
  const trusted = outsideSealed(recoveryPoint, inventory.cleaner.checkpoint);
  const endSegment = findEndSegment(inventory, trusted, logStart);
  const nowMs = context.ports.clock.wallMs();
  const path = segmentPath(directory, endSegment.base, "log");
  const file =
    context.deferral.hasManyLogs && endSegment.found !== undefined
      ? context.writeFiles.openLater(path, endSegment.found.bytes)
      : await context.writeFiles.open(path, openOrCreate);
  const state = new LogState(
    context,
    directory,
    config,
    logStart,
    new ActiveSegment(directory, endSegment.base, nowMs),
    file,
  );
  state.cleaner = inventory.cleaner;
  state.writeTimes = inventory.writeTimes;
  state.storedWriteTimes = inventory.writeTimes;
  state.snapshots = [...inventory.snapshots];
  // After a crash, the file's end and the directory entries may exist only in the page cache.
  state.unsynced.active = trusted.kind !== "all";
  state.unsynced.directory = trusted.kind !== "all" || endSegment.isMissing;
  setClosed(
    state,
    inventory.segments.filter(({ base }) => base < endSegment.base),
    endSegment.base,
  );
  await restoreActive(state, trusted, endSegment.found?.bytes ?? 0);
  setResidue(state, inventory);
  if (!endSegment.isMissing && endsAtSettledPoint(state, trusted)) {
    state.unsynced.active = false;
    // Compaction and repair rename closed segments, and an empty log's first sync may have been interrupted.
    state.unsynced.directory = state.closed.length > 0 || state.active.bytes === 0;
  }
  // Snapshots past the trusted end describe batches that may be replaced.
  await dropSnapshots(state, (offset) => offset > state.active.end);
  if (trusted.kind === "all" && state.residue !== undefined) {
    context.ports.logger.error("truncating unexpected bytes past the end of a cleanly closed log", {
      folder: directory,
      ...state.position,
    });
    await state.file.truncate(state.active.bytes);
    state.residue = undefined;
    state.unsynced.active = true;
  }
  await loadEpochs(state, inventory);
  if (state.active.base < state.cleaner.sealedOffset) {
    // A reset is being redone, or the newest segments are lost.
    state.unsynced.directory = true;
    await state.cleaner.reset();
  }
  return state;
}

/** Whether a crash has left nothing after the log's recovery point, in the page cache or on disk. */
function endsAtSettledPoint({ active, file, residue, snapshots }: LogState, trusted: Trusted): boolean {
  if (trusted.kind !== "position" || trusted.isSettled !== true || residue !== undefined) return false;
  const { segmentBase, bytes } = trusted.position;
  return active.base === segmentBase && file.size === bytes && snapshots.every((offset) => offset <= active.end);
}

/** The segment in which the part of a log that is known to be intact ends. */
interface EndSegment {
  readonly base: Offset;
  readonly found: FoundSegment | undefined;
  readonly isMissing: boolean;
}

function findEndSegment({ segments }: Inventory, trusted: Trusted, logStart: Offset): EndSegment {
  if (trusted.kind === "position") {
    const { offset, segmentBase, bytes } = trusted.position;
    const found = segments.find(({ base }) => base === segmentBase);
    if (found !== undefined || bytes === 0) return { base: segmentBase, found, isMissing: found === undefined };
    // The segment was deleted by retention, or lost. Continue after it; reads will report any gap.
    return { base: offset, found: segments.find(({ base }) => base === offset), isMissing: true };
  }
  // A segment that starts at the truncation offset may have reached the disk before the truncation
  // did. Prefer the previous segment, which may still need truncating.
  const found =
    trusted.kind === "all"
      ? segments.at(-1)
      : (segments.findLast(({ base }) => base < trusted.offset) ??
        segments.find(({ base }) => base === trusted.offset));
  const base = found?.base ?? (trusted.kind === "all" ? logStart : trusted.offset);
  return { base, found, isMissing: found === undefined };
}

function setClosed(state: LogState, found: readonly FoundSegment[], end: Offset): void {
  state.closed = found.map(({ base, bytes }, at): ClosedSegment => {
    const path = segmentPath(state.directory, base, "log");
    return { base, path, bytes, end: found[at + 1]?.base ?? end, maxTimestampMs: undefined, reachesEnd: false };
  });
  state.closedBytes = found.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Restores the active segment and the producer state, up to the end of the part of the log that is known to be
 * intact.
 */
async function restoreActive(state: LogState, trusted: Trusted, fileBytes: number): Promise<void> {
  const { base } = state.active;
  const offsetMax =
    trusted.kind === "all"
      ? Number.MAX_SAFE_INTEGER
      : trusted.kind === "offset"
        ? trusted.offset
        : trusted.position.offset;
  const bytesMax =
    trusted.kind === "position" && trusted.position.segmentBase === base ? trusted.position.bytes : fileBytes;
  const snapshot = await newestSnapshot(state, offsetMax);
  const isInActive = (found: ProducerSnapshot) => found.restart?.segmentBase === base;
  const restart = isInActive(snapshot) ? snapshot : await newestSnapshot(state, offsetMax, isInActive);
  state.active = restartAt(state, restart, Math.min(bytesMax, fileBytes));
  await restoreProducers(state, snapshot, state.closed, base);
  const { active } = state;
  state.producers.transactions.aborts.dropBelow(base);
  const { logger } = state.context.ports;
  if (trusted.kind === "position" && trusted.position.segmentBase !== base && offsetMax > state.logStart) {
    state.lostFrom = state.logStart;
    logger.error("a segment of a log is missing", {
      folder: state.directory,
      base: trusted.position.segmentBase,
      to: offsetMax,
    });
  }
  const done = await scanActive(state, snapshot, offsetMax, Math.min(bytesMax, fileBytes));
  noteOpened(state);
  const isSnapshotAtEnd = restart === snapshot && snapshot.offset === active.end && state.checkpointBytes === fileBytes;
  if (trusted.kind === "all" && isSnapshotAtEnd) state.closedVersion = state.version;
  const expectedEnd = expectedEndOf(trusted, snapshot, done, active);
  if (active.end >= expectedEnd && bytesMax <= fileBytes) return;
  // Records below the log start were deleted on purpose, so their absence is no loss.
  if (expectedEnd > state.logStart) {
    state.lostFrom = active.end;
    logger.error("a log has lost records that were on the disk", {
      file: active.path,
      from: active.end,
      to: expectedEnd,
      problem: done.problem,
    });
  }
  // Producers may have written in the gap. Stale state would reject their next batch as out of
  // order, whereas an unknown producer is accepted. Open transactions stay, so that none of their
  // records becomes visible without a marker.
  if (snapshot.offset < expectedEnd) {
    state.producers.forgetIdle();
    state.staleProducersFrom = active.end;
  }
  if (bytesMax <= fileBytes && trusted.kind !== "offset")
    resumeAfterCorruption(active, bytesMax, expectedEnd as Offset);
  else await resumeAfterLoss(state, expectedEnd as Offset, fileBytes);
}

/**
 * The offset at which an opened log should end: its end at shutdown, the recovery point, or the truncation offset
 * unless a batch spans it.
 */
function expectedEndOf(trusted: Trusted, snapshot: TakenSnapshot, done: ScanEnd, active: ActiveSegment): number {
  if (trusted.kind === "all") return Math.max(snapshot.offset, trusted.end ?? 0);
  if (trusted.kind === "position") return trusted.position.offset;
  return done.kind === "stopped" ? active.end : trusted.offset;
}

/**
 * Returns the active segment's state from which to scan its remaining batches: the state that the producer
 * snapshot has stored, if that applies, or else that of the empty segment.
 */
function restartAt(state: LogState, snapshot: TakenSnapshot, bytesMax: number): ActiveSegment {
  const { base } = state.active;
  const { restart, offset } = snapshot;
  const nowMs = state.context.ports.clock.wallMs();
  if (restart === undefined || restart.segmentBase !== base || restart.bytes > bytesMax)
    return new ActiveSegment(state.directory, base, nowMs);
  state.checkpointBytes = restart.bytes;
  return new ActiveSegment(state.directory, base, nowMs, { ...restart, offset });
}

async function scanActive(
  state: LogState,
  snapshot: TakenSnapshot,
  offsetMax: number,
  bytesMax: number,
): Promise<ScanEnd> {
  const { active, producers } = state;
  const nowMs = state.context.ports.clock.monotonicMs();
  const view: SegmentView = { base: active.base, path: active.path, bytes: bytesMax, end: offsetMax as Offset };
  return scanSkippingCorrupt(
    state,
    view,
    { bytes: active.bytes, offset: active.end },
    bytesMax,
    (bytes, at, sizeBytes, position) => {
      if (lastOffsetOf(bytes, at) >= offsetMax) return "stop-before";
      if (baseOffsetOf(bytes, at) >= snapshot.offset) producers.note(bytes, at, nowMs);
      active.bytes = position;
      active.note(bytes, at, sizeBytes, state.config["index.interval.bytes"]);
      return "continue";
    },
  );
}

function noteOpened({ active, context }: LogState): void {
  if (active.firstTimestampMs >= 0) active.openedMs = Math.min(context.ports.clock.wallMs(), active.firstTimestampMs);
}

/**
 * Moves the active segment's end past corrupt bytes, and forces an index entry for the next batch so that reads
 * can find it.
 */
function resumeAfterCorruption(active: ActiveSegment, bytes: number, offset: Offset): void {
  active.bytes = bytes;
  active.end = offset;
  active.bytesSinceIndexEntry = bytesSinceIndexEntryMax;
}

/** Closes a segment that lost its end and starts a new one. Reads will report the gap between them. */
async function resumeAfterLoss(state: LogState, offset: Offset, fileBytes: number): Promise<void> {
  const { active, context } = state;
  if (offset === active.base) return;
  await state.file.close();
  state.closed.push({
    base: active.base,
    path: active.path,
    bytes: fileBytes,
    end: offset,
    maxTimestampMs: undefined,
    reachesEnd: false,
  });
  state.closedBytes += fileBytes;
  state.active = new ActiveSegment(state.directory, offset, context.ports.clock.wallMs());
  state.producers.transactions.aborts.dropBelow(offset);
  state.file = await context.writeFiles.open(state.active.path, openOrCreate);
  state.checkpointBytes = 0;
  state.unsynced.directory = true;
}

function setResidue(state: LogState, { segments }: Inventory): void {
  const later = segments.filter(({ base }) => base > state.active.base);
  const activeFileBytes = state.file.size;
  state.residue =
    later.length > 0 || activeFileBytes > state.active.bytes
      ? { activeFileBytes, segments: later, isDiscardable: false }
      : undefined;
}

/**
 * Loads an opened log's leader epochs, up to its end. They come first from the producer snapshot, which has a
 * checksum. Later epochs come from the epoch checkpoint, which every sync updates, or from the batches if that is
 * missing or corrupt.
 */
async function loadEpochs(state: LogState, { epochs: checkpoint }: Inventory): Promise<void> {
  const { end } = state.active;
  const snapshot = await newestSnapshot(state, end, ({ restart }) => restart !== undefined);
  const verified = snapshot.restart?.epochs ?? [];
  const verifiedEnd = snapshot.restart === undefined ? state.segments[0]!.base : snapshot.offset;
  const unverified = checkpoint?.filter(
    ({ startOffset }) => startOffset >= verifiedEnd || snapshot.restart === undefined,
  );
  if (unverified !== undefined) {
    state.epochs.replace([...verified, ...unverified]);
    if (verifiedEnd < end) state.unverifiedEpochs = { from: verifiedEnd, to: end };
  } else if (end > verifiedEnd) {
    state.context.ports.logger.warn("rebuilding a missing or corrupt leader epoch checkpoint from the segments", {
      folder: state.directory,
    });
    state.epochs.replace([...verified, ...(await collectEpochs(state, verifiedEnd, end))]);
  } else {
    state.epochs.replace(verified);
  }
  state.epochs.truncateFromEnd(end);
  state.epochs.raiseStart(state.logStart);
  state.unsynced.epochs = !sameEpochs(checkpoint ?? [], state.epochs.entries);
  if (!state.unsynced.epochs) state.storedEpochs = checkpoint;
}

// Decides which whole segments retention deletes, and deletes them. Between the two steps the caller
// makes the new log start durable, and rolls the active segment if it is affected.

import type { Offset } from "@varve/model";
import { batchHeaderBytes } from "@varve/record";
import { maxTimestampOfClosed } from "../reading/time-bounds.ts";
import { rebuildsDone } from "../scanning/rebuild-indexes.ts";
import type { ClosedSegment } from "../state/segment.ts";
import type { LogState } from "../state/state.ts";
import { dropSnapshots } from "../syncing/side-files.ts";
import { syncLog } from "../syncing/sync.ts";
import { lastWriteMs } from "../syncing/write-times.ts";
import { deleteSegment } from "./truncate.ts";

/** The size from which an active segment whose first records are deleted is rolled, so that its space can be freed. */
const partlyDeletedBytesMax = 1_048_576;

/** The new log start under retention by age and size. Implements `SegmentedLog.retentionStart`. */
export async function retentionStart(
  state: LogState,
  nowMs: number,
  highWatermark: Offset,
  keepFrom: Offset = highWatermark,
): Promise<Offset | undefined> {
  return state.config["remote.storage.enable"] ? undefined : expiredEnd(state, nowMs, highWatermark, keepFrom);
}

/** The end of the segments that are past `retention.ms` or `retention.bytes`, if there are any. */
export async function expiredEnd(
  state: LogState,
  nowMs: number,
  highWatermark: Offset,
  keepFrom: Offset,
): Promise<Offset | undefined> {
  const { config, generation } = state;
  if (!config["cleanup.policy"].includes("delete")) return undefined;
  // A limit that no batch fits in keeps nothing.
  const retentionBytes =
    config["retention.bytes"] < batchHeaderBytes ? Math.min(0, config["retention.bytes"]) : config["retention.bytes"];
  let bytesLeft = state.closedBytes + state.active.bytes;
  let start = state.logStart;
  const candidates = state.active.bytes === 0 ? [...state.closed] : [...state.closed, state.active.closed()];
  for (const segment of candidates) {
    if (segment.end > highWatermark) break;
    bytesLeft -= segment.bytes;
    if (segment.end <= state.logStart) continue;
    const exceedsSize = retentionBytes >= 0 && bytesLeft >= retentionBytes;
    if (!exceedsSize && (segment.end > keepFrom || !(await isTooOld(state, segment, nowMs)))) break;
    start = segment.end;
  }
  return state.generation === generation && start > state.logStart ? start : undefined;
}

/**
 * Whether the active segment should be rolled so that retention can free space. Implements
 * `SegmentedLog.blocksRetention`.
 */
export function blocksRetention({ active, config, logStart }: LogState): boolean {
  const hasSizeLimit = config["cleanup.policy"].includes("delete") && config["retention.bytes"] >= 0;
  // The start of a busy log never reaches its end, so only a roll lets a later deletion free the space.
  if (logStart > active.base && active.bytes >= partlyDeletedBytesMax) return true;
  return active.bytes > 0 && (logStart >= active.end || (hasSizeLimit && active.bytes > config["retention.bytes"]));
}

/** Whether any closed segment lies wholly below the log start. */
export function hasExpired({ closed, logStart }: LogState): boolean {
  return closed[0] !== undefined && closed[0].end <= logStart;
}

/**
 * Deletes the closed segments wholly below the log start, and returns how many. Implements
 * `SegmentedLog.deleteBelowStart`.
 */
export async function deleteBelowStart(state: LogState): Promise<number> {
  // Fix the range now: a segment rolled during the sync has an unsynced snapshot at its end.
  const deleteBelow = state.closed.findLast(({ end }) => end <= state.logStart)?.end;
  if (deleteBelow === undefined) return 0;
  // That snapshot will be the only record of the deleted segments' producers.
  await syncLog(state);
  let deleted = 0;
  for (;;) {
    const segment = state.closed[0];
    if (segment === undefined || segment.end > deleteBelow) break;
    state.closed.shift();
    state.closedBytes -= segment.bytes;
    state.generation += 1;
    state.unsynced.directory = true;
    // The segment is now unlisted, so no new rebuild can recreate its index files.
    await rebuildsDone(state);
    const unsynced = state.unsynced.sealed.find(({ path }) => path === segment.path);
    if (unsynced !== undefined) {
      state.unsynced.sealed = state.unsynced.sealed.filter((file) => file !== unsynced);
      await unsynced.close();
    }
    try {
      await deleteSegment(state, segment.base);
    } catch (error) {
      // The .log file is deleted last, so the segment is intact and the next call can retry.
      state.closed.unshift(segment);
      state.closedBytes += segment.bytes;
      throw error;
    }
    deleted += 1;
  }
  if (deleted > 0) await dropSnapshots(state, (offset) => offset < state.segments[0]!.base);
  return deleted;
}

async function isTooOld(state: LogState, segment: ClosedSegment, nowMs: number): Promise<boolean> {
  const retentionMs = state.config["retention.ms"];
  if (retentionMs < 0 || nowMs - (await maxTimestampOfClosed(state, segment)) <= retentionMs) return false;
  // Records that arrive with old timestamps, as in a backfill, must not vanish at the next check.
  return nowMs - ((await lastWriteMs(state, segment)) ?? 0) > retentionMs;
}

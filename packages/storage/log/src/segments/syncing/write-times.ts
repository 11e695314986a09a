// Tracks when a log's records were first written, on any replica. A segment's file tells that only until it is
// copied or rewritten, so its time is noted, stored, and sent to followers that copy it later. Where a noted time
// is lost, the file's later time applies, so retention is never early.

import type { Offset } from "@varve/model";
import { DiskError, ignoreMissingFile, machineTimeMs } from "@varve/runtime";
import { isTransient } from "../../io/disk-errors.ts";
import { replaceFile } from "../../io/files.ts";
import { writeTimesName } from "../../layout/names.ts";
import { decodeWriteTimes, encodeWriteTimes, thinWriteTimes, type WriteTime } from "../../layout/write-times.ts";
import type { LogState, SegmentView } from "../state/state.ts";

/** A follower that lacks only records younger than this, and than 1% of `retention.ms`, gets no write times. */
const recentMsMax = 60_000;

/** The Unix time of a segment's last write; undefined if it is not noted and the file is gone. */
export async function lastWriteMs(state: LogState, { path, end }: SegmentView): Promise<number | undefined> {
  const { clock, disk } = state.context.ports;
  // A time from a clock that was ahead would keep every later segment too. A later entry is a bound as well.
  const nowMs = Math.ceil(clock.wallMs());
  const noted = state.writeTimes.find((time) => time.end >= end && time.timeMs <= nowMs && holds(state, time));
  if (noted !== undefined) return noted.timeMs;
  // A deferred append has yet to create the file, or to change its time.
  if ([state.file, ...state.unsynced.sealed].some((file) => file.path === path && file.isDeferred)) return nowMs;
  const fileMs = await disk.modifiedMs(path).catch(ignoreMissingFile);
  if (fileMs === undefined) return undefined;
  // A machine whose clock is behind makes its files look older than they are.
  const modifiedMs = fileMs + Math.max(0, clock.wallMs() - machineTimeMs(clock));
  return Math.max(0, Math.ceil(Math.min(modifiedMs, clock.wallMs())));
}

/**
 * Notes the write times of the closed segments, and stores them if they have changed. After a transient disk
 * error, the next call does that. The caller holds the lock on the log's start.
 */
export async function saveWriteTimes(state: LogState): Promise<void> {
  const { ports, storesWriteTimes } = state.context;
  try {
    await noteWriteTimes(state);
    const { writeTimes, directory } = state;
    if (!storesWriteTimes || writeTimes === state.storedWriteTimes) return;
    await replaceFile(
      ports.disk,
      `${directory}/${writeTimesName}`,
      encodeWriteTimes(writeTimes, ports.compression),
      true,
    );
    state.storedWriteTimes = writeTimes;
  } catch (error) {
    // The creation of a new log's directory may be deferred.
    if (!isTransient(error) && !(error instanceof DiskError && error.kind === "not-found")) throw error;
  }
}

/** Encodes the write times for a follower whose log ends at `from`. Implements `PartitionLog.exportWriteTimes`. */
export async function exportWriteTimes(state: LogState, from: Offset): Promise<Uint8Array | undefined> {
  const { config, context } = state;
  if (!config["cleanup.policy"].includes("delete")) return undefined;
  await noteWriteTimes(state);
  const active = state.active.bytes === 0 ? [] : await writeTimeOf(state, state.active.closed());
  const noted = state.writeTimes.filter((time) => holds(state, time));
  const times = [...noted, ...active.filter(({ end }) => end > (noted.at(-1)?.end ?? 0))];
  const oldest = times.find(({ end }) => end > from);
  const recentMs = config["retention.ms"] < 0 ? recentMsMax : Math.min(recentMsMax, config["retention.ms"] / 100);
  if (oldest === undefined || context.ports.clock.wallMs() - oldest.timeMs < recentMs) return undefined;
  return encodeWriteTimes(thinWriteTimes(times), context.ports.compression);
}

/** Merges the leader's write times into the log's own, in memory. Implements `PartitionLog.importWriteTimes`. */
export function importWriteTimes(state: LogState, bytes: Uint8Array): readonly Offset[] {
  const given = decodeWriteTimes(bytes, state.context.ports.compression);
  const own = state.writeTimes
    .filter((time) => holds(state, time))
    .map((time) => ({
      ...time,
      timeMs: Math.min(time.timeMs, given.find(({ end }) => end >= time.end)?.timeMs ?? time.timeMs),
    }));
  state.writeTimes = thinWriteTimes([...own, ...given.filter(({ end }) => end > (own.at(-1)?.end ?? 0))]);
  return given.map(({ end }) => end);
}

async function noteWriteTimes(state: LogState): Promise<void> {
  if (state.closed.length === 0 || !state.config["cleanup.policy"].includes("delete")) return;
  // A time beyond the log end is for records that this follower is still copying.
  const isLive = (time: WriteTime) => time.end > state.active.end || holds(state, time);
  const notedEnd = state.writeTimes.findLast(isLive)?.end ?? 0;
  const found: WriteTime[] = [];
  for (const segment of state.closed.filter(({ end }) => end > notedEnd))
    found.push(...(await writeTimeOf(state, segment)));
  if (found.length === 0) return;
  const kept = state.writeTimes.filter(isLive);
  state.writeTimes = thinWriteTimes([...kept, ...found.filter(({ end }) => end > (kept.at(-1)?.end ?? 0))]);
}

/** A segment's write time, as a list that is empty if it is unknown. */
async function writeTimeOf(state: LogState, segment: SegmentView): Promise<WriteTime[]> {
  const { end } = segment;
  const epoch = state.epochs.at(end - 1) ?? -1;
  const timeMs = epoch < 0 || end <= state.logStart ? undefined : await lastWriteMs(state, segment);
  return timeMs === undefined ? [] : [{ end, epoch, timeMs }];
}

/** Whether a write time describes records that the log has. */
function holds({ logStart, active, epochs }: LogState, { end, epoch }: WriteTime): boolean {
  return end > logStart && end <= active.end && epochs.at(end - 1) === epoch;
}

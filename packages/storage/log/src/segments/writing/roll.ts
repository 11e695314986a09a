// Decides when to roll the active segment, and rolls it.

import { murmur2 } from "@varve/record";
import { createOrEmpty } from "../../io/files.ts";
import { offsetFormat, relativeOffsetMax, timeFormat } from "../../layout/sparse-index.ts";
import { segmentAbortsMax } from "../../transactions/transaction-tracker.ts";
import { ActiveSegment } from "../state/segment.ts";
import type { LogState } from "../state/state.ts";
import { sealIndexes, writeBaseSnapshot } from "../syncing/side-files.ts";

/**
 * How many time index entries must stay free in the active segment: one for the next append, and one written on
 * roll.
 */
const timeEntriesReserved = 2;

/** Whether an append of this size needs a new segment first. Implements `SegmentedLog.mustRoll`. */
export function mustRoll(state: LogState, batchBytes: number, nowMs: number): boolean {
  const { active, config } = state;
  if (active.bytes === 0) return false;
  const indexBytesMax = config["segment.index.bytes"];
  return (
    active.bytes + batchBytes > config["segment.bytes"] ||
    isTooOld(state, nowMs) ||
    endsCopiedSegment(state) ||
    (active.offsets.count + 1) * offsetFormat.entryBytes > indexBytesMax ||
    (active.times.count + timeEntriesReserved) * timeFormat.entryBytes > indexBytesMax ||
    state.producers.transactions.aborts.count >= segmentAbortsMax ||
    active.end - active.base > relativeOffsetMax
  );
}

/** Whether a follower has copied a leader's segment to its end. Joined with later records, it would expire with them. */
function endsCopiedSegment({ active, writeTimes }: LogState): boolean {
  return (writeTimes.at(-1)?.end ?? 0) >= active.end && writeTimes.some(({ end }) => end === active.end);
}

function isTooOld({ active, config }: LogState, nowMs: number): boolean {
  const leftMs = config["segment.ms"] - (nowMs - active.openedMs);
  const jitterMsMax = Math.min(config["segment.jitter.ms"], config["segment.ms"]);
  if (leftMs >= jitterMsMax) return false;
  // Derived from the path, so that it is stable across restarts.
  active.jitter ??= (murmur2(Uint8Array.from(active.path, (character) => character.charCodeAt(0))) >>> 0) / 2 ** 32;
  return leftMs < active.jitter * jitterMsMax;
}

/** Closes the active segment and opens the next. Implements `SegmentedLog.roll`. */
export async function roll(state: LogState): Promise<void> {
  if (state.active.bytes === 0) return;
  await state.checkpointing?.catch(() => {});
  await sealIndexes(state);
  await writeBaseSnapshot(state);
  const next = new ActiveSegment(state.directory, state.active.end, state.context.ports.clock.wallMs());
  const file = await state.context.writeFiles.open(next.path, createOrEmpty);
  state.closed.push(state.active.closed());
  state.closedBytes += state.active.bytes;
  state.unsynced.sealed.push(state.file);
  state.unsynced.active = false;
  state.unsynced.directory = true;
  state.active = next;
  state.producers.transactions.aborts.dropBelow(next.base);
  state.file = file;
  state.checkpointBytes = 0;
}

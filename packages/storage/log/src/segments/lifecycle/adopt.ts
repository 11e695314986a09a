// Recovers the valid batches after a log's trusted end. They are written again, because pages that
// a failed fsync marked clean would otherwise never reach the disk.

import { leaderEpochOf } from "@varve/record";
import { openOrCreate } from "../../io/files.ts";
import type { AdoptedTail } from "../../layout/position.ts";
import { type ScanEnd, scanBatches } from "../scanning/scan.ts";
import { ActiveSegment, baseOf } from "../state/segment.ts";
import type { LogState } from "../state/state.ts";
import { sealIndexes, writeBaseSnapshot } from "../syncing/side-files.ts";
import { quiesce, truncateLog } from "../writing/truncate.ts";

/**
 * Keeps the valid batches that follow the part of an opened log that is known to be intact, and truncates the
 * rest. Implements `SegmentedLog.adoptTail`.
 */
export async function adoptTail(state: LogState): Promise<AdoptedTail> {
  if (state.residue === undefined && !state.unsynced.active)
    return { end: state.active.end, keptBytes: 0, truncatedBytes: 0, truncationReason: undefined };
  await quiesce(state);
  const foundBytes = residueBytes(state);
  const initialBytes = state.closedBytes + state.active.bytes;
  const truncationReason = foundBytes > 0 ? await adoptSegments(state) : undefined;
  const keptBytes = state.closedBytes + state.active.bytes - initialBytes;
  // This empties the log if its start is past the last valid batch.
  const end = await truncateLog(state, state.active.end);
  if (state.epochs.raiseStart(state.logStart)) state.unsynced.epochs = true;
  state.unsynced.active = true;
  state.unsynced.directory = true;
  return { end, keptBytes, truncatedBytes: foundBytes - keptBytes, truncationReason };
}

function residueBytes({ residue, active }: LogState): number {
  if (residue === undefined) return 0;
  return residue.activeFileBytes - active.bytes + residue.segments.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Adds to the log, segment by segment, the valid batches past the part that is known to be intact.
 * @returns why the scan stopped early; undefined if everything was valid.
 */
async function adoptSegments(state: LogState): Promise<string | undefined> {
  for (;;) {
    const { activeFileBytes, segments } = state.residue!;
    const done = await adoptSegment(state, activeFileBytes);
    // Unreadable data may still be intact, so it must not be truncated.
    if (done.readError !== undefined) throw done.readError;
    if (done.kind === "bad") return `${state.active.path} at byte ${done.bytes}: ${done.problem}`;
    const next = segments[0];
    if (next === undefined) return undefined;
    if (next.base !== state.active.end) return `the next segment begins at ${next.base}, not at ${state.active.end}`;
    await activateNextSegment(state);
    // Keep the residue current, so that it can still be truncated if a later step fails.
    state.residue = { activeFileBytes: next.bytes, segments: segments.slice(1), isDiscardable: false };
  }
}

/** Adds the valid batches in the active segment's file to the log's state. */
function adoptSegment(state: LogState, fileBytes: number): Promise<ScanEnd> {
  const { active, epochs, producers, context } = state;
  const nowMs = context.ports.clock.monotonicMs();
  const from = { bytes: active.bytes, offset: active.end };
  return scanBatches(
    context,
    active.path,
    from,
    fileBytes,
    (bytes, at, sizeBytes) => {
      const epoch = leaderEpochOf(bytes, at);
      const latest = epochs.latest?.epoch ?? 0;
      if (epoch < latest) return { problem: `a batch of leader epoch ${epoch} follows one of epoch ${latest}` };
      if (epochs.note(epoch, baseOf(bytes, at))) state.unsynced.epochs = true;
      producers.note(bytes, at, nowMs);
      active.note(bytes, at, sizeBytes, state.config["index.interval.bytes"]);
      return "continue";
    },
    (bytes, position) => state.file.write(bytes, position),
  );
}

async function activateNextSegment(state: LogState): Promise<void> {
  const { active } = state;
  await sealIndexes(state);
  await writeBaseSnapshot(state);
  state.unsynced.sealed.push(state.file);
  state.closed.push(active.closed());
  state.closedBytes += active.bytes;
  state.active = new ActiveSegment(state.directory, active.end, state.context.ports.clock.wallMs());
  state.producers.transactions.aborts.dropBelow(state.active.base);
  state.file = await state.context.writeFiles.open(state.active.path, openOrCreate);
  state.checkpointBytes = 0;
}

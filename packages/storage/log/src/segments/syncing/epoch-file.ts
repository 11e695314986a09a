// Writes a log's leader epoch checkpoint. Rules: docs/formats/journal.md, "Many logs".

import { overwriteFile, replaceFile } from "../../io/files.ts";
import { type EpochStart, encodeEpochs } from "../../layout/epochs.ts";
import { epochCheckpointName } from "../../layout/names.ts";
import { sameEpochs } from "../scanning/epoch-audit.ts";
import type { LogState } from "../state/state.ts";

/**
 * The largest log whose epoch checkpoint is extended in place. This bounds the scan with which recovery rebuilds a
 * torn checkpoint.
 */
const rebuiltLogBytesMax = 1_048_576;

/**
 * Writes and fsyncs the leader epoch checkpoint. Calls must not overlap.
 * @returns whether the file was replaced, so that the caller must sync the directory.
 */
export async function writeEpochs(state: LogState, epochs: readonly EpochStart[]): Promise<boolean> {
  const { disk } = state.context.ports;
  const path = `${state.directory}/${epochCheckpointName}`;
  const bytes = encodeEpochs(epochs);
  const isInPlace = mayExtendInPlace(state, epochs);
  state.storedEpochs = undefined;
  if (isInPlace && (await overwriteFile(disk, path, bytes))) return false;
  await replaceFile(disk, path, bytes, true);
  return true;
}

/**
 * Whether the epoch checkpoint may be overwritten in place, because a torn write would do no harm. If the write
 * only raises the count and adds lines, any mix of old and new bytes is malformed. Recovery then rebuilds the
 * epochs from the batches, all of which a log that never rolled still has.
 */
function mayExtendInPlace({ context, active, storedEpochs }: LogState, epochs: readonly EpochStart[]): boolean {
  if (!context.deferral.hasManyLogs || storedEpochs === undefined) return false;
  if (active.base > 0 || active.bytes > rebuiltLogBytesMax) return false;
  const keepsLinesInPlace = String(epochs.length).length === String(storedEpochs.length).length;
  return keepsLinesInPlace && sameEpochs(storedEpochs, epochs.slice(0, storedEpochs.length));
}

// Writes batches to the active segment and updates indexes, epochs, producer state and tail cache.
// This hot path is synchronous and avoids allocation.

import { InvariantError } from "@varve/model";
import { baseOffsetOf, batchHeaderBytes, batchSize, lastOffsetOf, leaderEpochOf, producerIdOf } from "@varve/record";
import type { LogState } from "../state/state.ts";

/** Writes validated batches to the active segment. Implements `SegmentedLog.appendStamped`. */
export function appendStamped(state: LogState, batches: Uint8Array, hasFrame: boolean): void {
  const { active, file, context } = state;
  if (state.residue !== undefined)
    throw new InvariantError(`${active.path}: bytes past the log end were neither adopted nor truncated`);
  if (batches.length < batchHeaderBytes || baseOffsetOf(batches, 0) !== active.end)
    throw new InvariantError(`${active.path}: an append does not continue at ${active.end}`);
  const { unsynced } = state;
  unsynced.active = true;
  unsynced.contentBytes += batches.length;
  const isDeferred = hasFrame && context.deferral.gathersAppend(file.path, batches.length, file.recentAppends);
  try {
    file.append(batches, active.bytes, isDeferred);
  } catch (error) {
    // A partial write is invisible to readers, but must be truncated before the next append.
    state.residue = { activeFileBytes: file.size, segments: [], isDiscardable: true };
    throw error;
  }
  noteAppended(state, batches);
}

function noteAppended(state: LogState, batches: Uint8Array): void {
  const { active, tail } = state;
  const indexIntervalBytes = state.config["index.interval.bytes"];
  if (active.bytes === 0) active.openedMs = state.context.ports.clock.wallMs();
  for (let at = 0; at < batches.length;) {
    const sizeBytes = batchSize(batches, at);
    const baseOffset = baseOffsetOf(batches, at);
    if (sizeBytes < batchHeaderBytes || baseOffset !== active.end)
      throw new InvariantError(`${active.path}: a batch at ${baseOffset} was appended at ${active.end}`);
    if (state.epochs.note(leaderEpochOf(batches, at), baseOffset)) state.unsynced.epochs = true;
    if (producerIdOf(batches, at) >= 0) state.producers.note(batches, at, state.context.ports.clock.monotonicMs());
    active.note(batches, at, sizeBytes, indexIntervalBytes);
    const isOnlyBatch = sizeBytes === batches.length;
    const batch = isOnlyBatch ? batches : batches.subarray(at, at + sizeBytes);
    tail.add(batch, baseOffset, lastOffsetOf(batches, at) + 1);
    at += sizeBytes;
  }
}

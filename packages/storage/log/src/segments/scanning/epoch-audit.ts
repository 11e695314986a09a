// Cross-checks batches against the leader epoch cache, and rebuilds the cache from them. A batch's
// CRC does not cover its epoch, so this is the only check on that field.

import type { Offset } from "@varve/model";
import { leaderEpochOf } from "@varve/record";
import { DiskError } from "@varve/runtime";
import { unlessUnreadable } from "../../io/partial-read.ts";
import type { EpochStart } from "../../layout/epochs.ts";
import { baseOf } from "../state/segment.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { batchProblem } from "./scan.ts";
import { readBatchAt, scanSkippingCorrupt } from "./skip-corrupt.ts";

/** Consecutive batches of one epoch. */
interface EpochRun extends EpochStart {
  batches: number;
}

/** Describes the mismatch if a batch's leader epoch disagrees with the log's epoch cache. */
export function epochProblem(state: LogState, bytes: Uint8Array, at: number): string | undefined {
  const baseOffset = baseOf(bytes, at);
  const known = state.epochs.at(baseOffset);
  const epoch = leaderEpochOf(bytes, at);
  if (known === undefined || known === epoch) return undefined;
  return `the batch at offset ${baseOffset} has leader epoch ${epoch}, expected ${known}`;
}

/**
 * Checks the leader epochs that came only from the checkpoint file, which has no checksum, against the log's
 * batches. It does so once. One mismatch means a corrupt batch; several mean a wrong checkpoint.
 * @returns whether the log's epoch cache was corrected.
 */
export async function auditEpochs(state: LogState): Promise<boolean> {
  const { unverifiedEpochs, generation } = state;
  if (unverifiedEpochs === undefined) return false;
  state.unverifiedEpochs = undefined;
  const { from, to } = unverifiedEpochs;
  let disagreeing = 0;
  const found = await collectEpochs(state, from, to, (offset, epoch) => {
    const known = state.epochs.at(offset);
    if (known !== undefined && known !== epoch) disagreeing += 1;
  });
  if (state.generation !== generation || disagreeing <= 1) return false;
  state.context.ports.logger.warn("corrected the leader epoch checkpoint from the segments", {
    folder: state.directory,
    from,
    to,
  });
  const outside = state.epochs.entries.filter(({ startOffset }) => startOffset < from || startOffset >= to);
  state.epochs.replace([
    ...outside.filter(({ startOffset }) => startOffset < from),
    ...found,
    ...outside.filter(({ startOffset }) => startOffset >= to),
  ]);
  state.unsynced.epochs = true;
  return true;
}

/**
 * Collects the epochs of the batches in [from, to), skipping out-of-order ones. A segment is not
 * scanned if the next one starts with the same epoch.
 * @param onBatch called for each scanned batch.
 */
export async function collectEpochs(
  state: LogState,
  from: number,
  to: number,
  onBatch: (offset: number, epoch: number) => void = () => {},
): Promise<readonly EpochStart[]> {
  const segments = state.segments.filter(({ base, end }) => end > from && base < to);
  const firsts: (EpochStart | undefined)[] = [];
  for (const segment of segments) firsts.push(await firstEpoch(state, segment));
  const runs: EpochRun[] = [];
  for (const [index, segment] of segments.entries()) {
    const first = firsts[index];
    if (
      first !== undefined &&
      firsts[index + 1]?.epoch === first.epoch &&
      mayBeSingleEpoch(state, segment, first.epoch)
    ) {
      addRun(runs, first.epoch, first.startOffset);
      continue;
    }
    await scanSkippingCorrupt(state, segment, { bytes: 0, offset: segment.base }, segment.bytes, (bytes, at) => {
      const offset = baseOf(bytes, at);
      if (offset >= to) return "stop-before";
      if (offset < from) return "continue";
      onBatch(offset, leaderEpochOf(bytes, at));
      addRun(runs, leaderEpochOf(bytes, at), offset);
      return "continue";
    });
  }
  return runs.filter(({ epoch }) => epoch >= 0).map(({ epoch, startOffset }) => ({ epoch, startOffset }));
}

/** Whether the log's leader epoch cache allows that every batch of the segment has `epoch`. */
function mayBeSingleEpoch({ epochs }: LogState, segment: SegmentView, epoch: number): boolean {
  return [segment.base, segment.end - 1].every((offset) => (epochs.at(offset) ?? epoch) === epoch);
}

async function firstEpoch(state: LogState, segment: SegmentView): Promise<EpochStart | undefined> {
  const batch = await unlessUnreadable(readBatchAt(state, segment, 0));
  if (
    batch === undefined ||
    batch instanceof DiskError ||
    batchProblem(batch, 0, segment.base, state.context.ports.compression) !== undefined
  )
    return undefined;
  return { epoch: leaderEpochOf(batch, 0), startOffset: segment.base };
}

/**
 * Adds a batch's leader epoch to the list of epochs found so far, and keeps that list increasing. Of two epochs
 * that are out of order, the one with fewer batches is taken to be corrupt.
 */
function addRun(runs: EpochRun[], epoch: number, startOffset: Offset): void {
  const run: EpochRun = { epoch, startOffset, batches: 1 };
  for (;;) {
    const last = runs.at(-1);
    if (last === undefined || last.epoch < run.epoch) break;
    if (last.epoch === run.epoch) {
      last.batches += run.batches;
      return;
    }
    if (last.batches > run.batches) return;
    runs.pop();
  }
  runs.push(run);
}

export function sameEpochs(one: readonly EpochStart[], other: readonly EpochStart[]): boolean {
  return (
    one.length === other.length &&
    one.every(({ epoch, startOffset }, at) => other[at]!.epoch === epoch && other[at]!.startOffset === startOffset)
  );
}

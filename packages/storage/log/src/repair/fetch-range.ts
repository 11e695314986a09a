// Gets the batches of a corrupt range from other copies of the log, and verifies them against
// everything that the local log still knows about the range.

import { type Offset, readInt32 } from "@varve/model";
import {
  baseOffsetOf,
  batchHeaderBytes,
  batchSize,
  buildGapBatch,
  lastOffsetOf,
  leaderEpochOf,
  producerIdOf,
  readBatchHeader,
} from "@varve/record";
import { DiskError } from "@varve/runtime";
import { unlessUnreadable } from "../io/partial-read.ts";
import type { IntactBatches, OffsetRange, RepairSource } from "../log-repair.ts";
import { inspectBatch } from "../segments/scanning/scan.ts";
import { readBatchAt } from "../segments/scanning/skip-corrupt.ts";
import type { LogState, SegmentView } from "../segments/state/state.ts";

export interface WantedRange extends OffsetRange {
  /** Where the corrupt batch at `from` is stored, if that is known. */
  readonly place?: { readonly segment: SegmentView; readonly bytes: number } | undefined;
}

const crcAt = 17;
const crcEnd = 21;
/**
 * The byte positions of the 32-bit words that frame a batch: base offset, length and leader epoch; attributes and
 * last offset delta; record count.
 */
const framingFieldsAt = [0, 4, 8, 12, 21, 23, 57];

/**
 * Gets intact batches for a corrupt range from other copies of the log.
 * @returns consecutive batches within the range, from the source that can start lowest; none if no source has any.
 */
export async function fetchRange(
  state: LogState,
  sources: readonly RepairSource[],
  range: WantedRange,
): Promise<readonly Uint8Array[]> {
  const from = Math.max(range.from, state.logStart) as Offset;
  let best: readonly Uint8Array[] = [];
  for (const source of from < range.below ? sources : []) {
    const response = await source.read({ from, below: range.below });
    if (response === undefined || response.batches.length === 0) continue;
    // Records that this log has removed would outlive their tombstones.
    if (from < state.cleaner.cleanedOffset && response.cleanedOffset < state.cleaner.cleanedOffset) {
      source.onRejected("it is not compacted as far yet", true);
      continue;
    }
    const batches = verifiedBatches(state, source, response.batches, range);
    if (batches.length === 0) continue;
    if (await contradictsLocalBatch(state, range, response, batches[0]!)) {
      source.onRejected(`its batch at offset ${range.from} is not the one that was stored here`, false);
      continue;
    }
    if (baseOffsetOf(batches[0]!, 0) <= from) return batches;
    if (best.length === 0 || baseOffsetOf(batches[0]!, 0) < baseOffsetOf(best[0]!, 0)) best = batches;
  }
  return best;
}

/**
 * Splits the bytes that another replica supplied into batches, up to the first that is invalid or does not match
 * this log's offsets and leader epochs.
 */
function verifiedBatches(
  state: LogState,
  source: RepairSource,
  bytes: Uint8Array,
  range: OffsetRange,
): readonly Uint8Array[] {
  const { compression } = state.context.ports;
  const batches: Uint8Array[] = [];
  let next: number | undefined;
  for (let at = 0; at < bytes.length && (next ?? range.from) < range.below; at += batchSize(bytes, at)) {
    const checked = inspectBatch(bytes, at, bytes.length, bytes.length - at, next, compression);
    if (checked.kind !== "valid") {
      source.onRejected(checked.kind === "bad" ? checked.problem : "a batch is incomplete", false);
      break;
    }
    const batch = clampGap(state, bytes.subarray(at, at + checked.sizeBytes), range);
    const problem = placeProblem(state, source, batch, range);
    if (problem !== undefined) {
      source.onRejected(problem, false);
      break;
    }
    batches.push(batch);
    next = lastOffsetOf(batch, 0) + 1;
  }
  return batches;
}

/**
 * Trims a gap batch (an empty batch that stands for offsets removed by compaction) to the wanted range, since
 * replicas merge removed batches into gaps at different boundaries.
 */
function clampGap(state: LogState, batch: Uint8Array, { from, below }: OffsetRange): Uint8Array {
  if (batch.length !== batchHeaderBytes || producerIdOf(batch, 0) >= 0) return batch;
  const header = readBatchHeader(batch);
  const baseOffset = Math.max(header.baseOffset, from);
  const lastOffset = Math.min(header.lastOffset, below - 1);
  if (baseOffset > lastOffset) return batch;
  return buildGapBatch({ ...header, baseOffset, lastOffset }, state.context.ports.compression);
}

/**
 * Why a fetched batch does not belong in the corrupt range, judging by its offsets and leader epoch, if so. One
 * leader wrote each epoch, so two logs with the same epoch at an offset have the same batch there.
 */
function placeProblem(
  { epochs, logStart }: LogState,
  source: RepairSource,
  batch: Uint8Array,
  { from, below }: OffsetRange,
): string | undefined {
  const baseOffset = baseOffsetOf(batch, 0);
  const lastOffset = lastOffsetOf(batch, 0);
  if (baseOffset < from || lastOffset >= below || lastOffset < logStart)
    return `its batch of offsets ${baseOffset} to ${lastOffset} does not fit into ${from} to ${below - 1}`;
  const epoch = leaderEpochOf(batch, 0);
  const known = epochs.at(lastOffset);
  if (epoch === known) return undefined;
  if (epoch >= (epochs.at(baseOffset - 1) ?? 0) && source.isCommitted(lastOffset, epoch)) return undefined;
  return `its batch at offset ${baseOffset} has leader epoch ${epoch}, expected ${known ?? "none"}`;
}

/**
 * Whether a fetched batch is not the one that was stored here, judging by the corrupt local batch's header. That
 * is so if their other header fields agree, but both CRC and content differ: corruption changes one of the two,
 * but hardly both while sparing the fields around the CRC.
 */
async function contradictsLocalBatch(
  state: LogState,
  { from, place }: WantedRange,
  response: IntactBatches,
  batch: Uint8Array,
): Promise<boolean> {
  // Compaction rewrites batches.
  if (place === undefined || from < Math.max(state.cleaner.targetOffset, response.targetOffset)) return false;
  const local = await unlessUnreadable(readBatchAt(state, place.segment, place.bytes));
  if (local === undefined || local instanceof DiskError) return false;
  if (framingFieldsAt.some((at) => readInt32(local, at) !== readInt32(batch, at))) return false;
  const differs = (byte: number, at: number) => at >= crcAt && byte !== batch[at];
  const crcBytesChanged = local.subarray(0, crcEnd).filter(differs).length;
  return crcBytesChanged > 1 && local.some((byte, at) => at >= crcEnd && differs(byte, at));
}

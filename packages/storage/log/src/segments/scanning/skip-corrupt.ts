// Skips a corrupt batch using its length field; resync.ts falls back to its checksum and the index.
// A batch header alone proves nothing, because record values could imitate one.

import { baseOffsetOf, batchHeaderBytes, batchSize, lastOffsetOf } from "@varve/record";
import { DiskError } from "@varve/runtime";
import { unlessUnreadable } from "../../io/partial-read.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import {
  type BatchVisitor,
  batchBytesMax,
  batchProblem,
  type ScanEnd,
  type ScanPosition,
  scanBatches,
} from "./scan.ts";

/** The position of a valid batch. */
export interface ValidBatch {
  readonly bytes: number;
  readonly baseOffset: number;
}

/** Reads the batch at `position` without verifying it. Undefined if its length is implausible. */
export async function readBatchAt(
  state: LogState,
  segment: SegmentView,
  position: number,
): Promise<Uint8Array | undefined> {
  const { files } = state.context;
  const left = segment.bytes - position;
  if (left < batchHeaderBytes) return undefined;
  const header = new Uint8Array(batchHeaderBytes);
  if ((await files.read(segment.path, header, position)) < batchHeaderBytes) return undefined;
  const sizeBytes = batchSize(header, 0);
  if (sizeBytes < batchHeaderBytes || sizeBytes > left || sizeBytes > batchBytesMax) return undefined;
  const batch = new Uint8Array(sizeBytes);
  return (await files.read(segment.path, batch, position)) < sizeBytes ? undefined : batch;
}

/**
 * Skips corrupt batches by their length fields.
 * @param skipsMax how many in a row may be skipped.
 * @returns the batch after the corrupt ones at `position`, if it is valid and starts above `offset`.
 */
export async function nextByLength(
  state: LogState,
  segment: SegmentView,
  position: number,
  offset: number,
  skipsMax = 1,
): Promise<ValidBatch | undefined> {
  const header = new Uint8Array(batchHeaderBytes);
  const read = await state.context.files.read(segment.path, header, position);
  const sizeBytes = read < batchHeaderBytes ? 0 : batchSize(header, 0);
  if (sizeBytes < batchHeaderBytes || sizeBytes > batchBytesMax) return undefined;
  const next = position + sizeBytes;
  const valid = await validBatchAt(state, segment, next, offset, undefined);
  if (valid !== undefined || skipsMax === 1 || next >= segment.bytes) return valid;
  return nextByLength(state, segment, next, offset, skipsMax - 1);
}

/**
 * Returns the batch at the position `bytes` if it is valid, above `offset`, within the segment, and ends at any
 * given `lastOffset`.
 */
export async function validBatchAt(
  state: LogState,
  segment: SegmentView,
  bytes: number,
  offset: number,
  lastOffset: number | undefined,
): Promise<ValidBatch | undefined> {
  const batch = await readBatchAt(state, segment, bytes);
  if (batch === undefined || batchProblem(batch, 0, undefined, state.context.ports.compression) !== undefined)
    return undefined;
  const baseOffset = baseOffsetOf(batch, 0);
  if (baseOffset <= offset || lastOffsetOf(batch, 0) >= segment.end) return undefined;
  if (lastOffset !== undefined && lastOffsetOf(batch, 0) !== lastOffset) return undefined;
  return { bytes, baseOffset };
}

/**
 * Reads and visits a segment's batches in order, as `scanBatches` does, but skips a corrupt batch whose length
 * leads to a valid one.
 */
export async function scanSkippingCorrupt(
  state: LogState,
  segment: SegmentView,
  from: ScanPosition,
  end: number,
  visit: BatchVisitor,
): Promise<ScanEnd> {
  let place = from;
  for (;;) {
    const done = await scanBatches(state.context, segment.path, place, end, visit);
    if (done.kind !== "bad") return done;
    const next = await unlessUnreadable(nextByLength(state, segment, done.bytes, done.offset ?? segment.base));
    if (next === undefined || next instanceof DiskError || next.bytes > end) return done;
    // The corrupt batch was the last in the requested range.
    if (next.bytes === end) return { bytes: end, offset: next.baseOffset, kind: "end", problem: "" };
    place = { bytes: next.bytes, offset: next.baseOffset };
  }
}

// Finds the next valid batch after a corrupt one, using its length field, its checksum or the offset index.

import { baseOffsetOf, batchHeaderBytes, checksummedAt, crc32c, crcOf, lastOffsetOf } from "@varve/record";
import { DiskError, stepBudgetMs, turn } from "@varve/runtime";
import { unlessUnreadable } from "../../io/partial-read.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { indexedAfter } from "./index-lookup.ts";
import { batchBytesMax } from "./scan.ts";
import { nextByLength, type ValidBatch, validBatchAt } from "./skip-corrupt.ts";

/**
 * The most corrupt batches in a row that are skipped by their lengths. The last batches of a segment have no index
 * entry after them, so only lengths lead to an intact one.
 */
const skipsMax = 64;

/**
 * Finds the next valid batch after a corrupt one.
 * @param position of the corrupt batch, which should have started at `offset`.
 * @returns undefined if no valid batch was found in the rest of the segment.
 */
export async function findNextValid(
  state: LogState,
  segment: SegmentView,
  position: number,
  offset: number,
): Promise<ValidBatch | undefined> {
  const byLength = orNone(await unlessUnreadable(nextByLength(state, segment, position, offset, skipsMax)));
  const next = orNone(await unlessUnreadable(nextByChecksum(state, segment, position, offset, byLength))) ?? byLength;
  const { clock } = state.context.ports;
  let yieldedMs = clock.monotonicMs();
  for (
    let indexed = await indexedAfter(state, segment, position);
    indexed !== undefined;
    indexed = await indexedAfter(state, segment, indexed.bytes)
  ) {
    // Distrust a length that points past the next indexed batch.
    if (next !== undefined && next.bytes <= indexed.bytes) return next;
    const valid = orNone(
      await unlessUnreadable(validBatchAt(state, segment, indexed.bytes, offset, indexed.lastOffset)),
    );
    if (valid !== undefined) return valid;
    if (clock.monotonicMs() - yieldedMs < stepBudgetMs) continue;
    await turn(clock);
    yieldedMs = clock.monotonicMs();
  }
  return next;
}

/**
 * Finds the end of a batch whose length is corrupt: the position up to which its checksum holds.
 * @param byLength where the length leads, which may be past intact batches.
 */
async function nextByChecksum(
  state: LogState,
  segment: SegmentView,
  position: number,
  offset: number,
  byLength: ValidBatch | undefined,
): Promise<ValidBatch | undefined> {
  const { files, ports } = state.context;
  const header = new Uint8Array(batchHeaderBytes);
  if ((await files.read(segment.path, header, position)) < batchHeaderBytes) return undefined;
  const nextOffset = lastOffsetOf(header, 0) + 1;
  // A record can imitate a batch, and even match the checksum, so a length that fits is believed.
  if (nextOffset >= segment.end || byLength?.baseOffset === nextOffset) return undefined;
  const end = Math.min(byLength?.bytes ?? segment.bytes, position + batchBytesMax + batchHeaderBytes);
  const bytes = new Uint8Array(end - position);
  const read = await files.read(segment.path, bytes, position);
  for (let at = batchHeaderBytes, tries = 0; at + batchHeaderBytes <= read && tries < skipsMax; at++) {
    if (bytes[at + 7] !== nextOffset % 256 || baseOffsetOf(bytes, at) !== nextOffset) continue;
    tries += 1;
    if (crc32c(bytes, checksummedAt, at, ports.compression) !== crcOf(header, 0)) continue;
    const next = position + at;
    return (
      (await validBatchAt(state, segment, next, offset, undefined)) ??
      nextByLength(state, segment, next, offset, skipsMax)
    );
  }
  return undefined;
}

function orNone(found: ValidBatch | undefined | DiskError): ValidBatch | undefined {
  return found instanceof DiskError ? undefined : found;
}

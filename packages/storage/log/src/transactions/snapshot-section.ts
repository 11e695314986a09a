// Encodes the section of a producer snapshot that holds ended transactions.
// Layout: docs/formats/segment.md, "Transactions".

import { readInt32, readInt64, writeInt32, writeInt64 } from "@varve/model";
import { abortEntryBytes } from "./abort-list.ts";
import type { EndedTransactions } from "./transaction-tracker.ts";

const headerBytes = 32;
const unreplicatedBytes = 16;

export function encodeEndedTransactions({
  lastAbortOffset,
  markerRun,
  unreplicated,
  aborts,
}: EndedTransactions): Uint8Array {
  const abortsAt = headerBytes + unreplicated.length * unreplicatedBytes;
  const bytes = new Uint8Array(abortsAt + aborts.length);
  writeInt64(bytes, 0, lastAbortOffset);
  writeInt32(bytes, 8, unreplicated.length);
  writeInt32(bytes, 12, aborts.length / abortEntryBytes);
  writeInt64(bytes, 16, markerRun.start);
  writeInt64(bytes, 24, markerRun.end);
  for (const [index, { firstOffset, markerOffset }] of unreplicated.entries()) {
    writeInt64(bytes, headerBytes + index * unreplicatedBytes, firstOffset);
    writeInt64(bytes, headerBytes + index * unreplicatedBytes + 8, markerOffset);
  }
  bytes.set(aborts, abortsAt);
  return bytes;
}

/**
 * Decodes a producer snapshot's section of ended transactions. The result shares the memory of `bytes`.
 * @returns undefined unless they start with a whole section.
 */
export function decodeEndedTransactions(bytes: Uint8Array): EndedTransactions | undefined {
  if (bytes.length < headerBytes) return undefined;
  const unreplicatedCount = readInt32(bytes, 8) >>> 0;
  const abortsAt = headerBytes + unreplicatedCount * unreplicatedBytes;
  const end = abortsAt + (readInt32(bytes, 12) >>> 0) * abortEntryBytes;
  if (end > bytes.length) return undefined;
  const unreplicated = Array.from({ length: unreplicatedCount }, (_, index) => {
    const at = headerBytes + index * unreplicatedBytes;
    return { firstOffset: readInt64(bytes, at), markerOffset: readInt64(bytes, at + 8) };
  });
  const markerRun = { start: readInt64(bytes, 16), end: readInt64(bytes, 24) };
  return { lastAbortOffset: readInt64(bytes, 0), markerRun, unreplicated, aborts: bytes.subarray(abortsAt, end) };
}

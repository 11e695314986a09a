// Write times, by which retention knows a record's age after its segment was copied or rewritten.
// Format: docs/formats/segment.md, "Write times".

import type { Compression, Offset } from "@varve/model";

/**
 * States that the records below `end` were first written no later than `timeMs`. It holds in any log whose record
 * before `end` has the leader epoch `epoch`, so a truncation need not remove it.
 */
export interface WriteTime {
  readonly end: Offset;
  readonly epoch: number;
  readonly timeMs: number;
}

/** The most write times of one log. */
const writeTimesMax = 1_024;
const entryBytes = 20;
const checksumBytes = 4;
export const writeTimesBytesMax: number = writeTimesMax * entryBytes + checksumBytes;

/** Returns at most `writeTimesMax` entries, by replacing neighbours that are close in time with their latest time. */
export function thinWriteTimes(times: readonly WriteTime[], periodMs = 1_000): readonly WriteTime[] {
  if (times.length <= writeTimesMax) return times;
  const kept: WriteTime[] = [];
  for (const time of times) {
    const last = kept.at(-1);
    if (last === undefined || Math.floor(last.timeMs / periodMs) !== Math.floor(time.timeMs / periodMs))
      kept.push(time);
    else kept[kept.length - 1] = { ...time, timeMs: Math.max(last.timeMs, time.timeMs) };
  }
  return thinWriteTimes(kept, 2 * periodMs);
}

export function encodeWriteTimes(times: readonly WriteTime[], compression: Compression): Uint8Array {
  const bytes = new Uint8Array(times.length * entryBytes + checksumBytes);
  const view = new DataView(bytes.buffer);
  for (const [at, { end, epoch, timeMs }] of times.entries()) {
    view.setBigInt64(at * entryBytes, BigInt(end));
    view.setInt32(at * entryBytes + 8, epoch);
    view.setBigInt64(at * entryBytes + 12, BigInt(timeMs));
  }
  view.setUint32(bytes.length - checksumBytes, compression.crc32c(bytes.subarray(0, -checksumBytes)));
  return bytes;
}

/** Decodes write times. Corrupt bytes give none, which can only delay retention. */
export function decodeWriteTimes(bytes: Uint8Array | undefined, compression: Compression): readonly WriteTime[] {
  if (bytes === undefined || bytes.length % entryBytes !== checksumBytes) return [];
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const body = bytes.subarray(0, -checksumBytes);
  if (view.getUint32(body.length) !== compression.crc32c(body) >>> 0) return [];
  return Array.from({ length: body.length / entryBytes }, (_, at) => ({
    end: Number(view.getBigInt64(at * entryBytes)) as Offset,
    epoch: view.getInt32(at * entryBytes + 8),
    timeMs: Number(view.getBigInt64(at * entryBytes + 12)),
  }));
}

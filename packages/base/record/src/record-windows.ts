// Regroups the pieces of a decompressed batch at record boundaries, so that a reader holds one piece
// or one record at a time.

import { type Codec, type Compression, DecompressionError, joinBytes } from "@varve/model";
import { decompressedBytesMax } from "./decompressed-size.ts";
import { readVarint, VarintError } from "./varint.ts";

const noBytes: Uint8Array = new Uint8Array(0);
const lengthBytesMax = 5;
/** How many leading bytes of a record are sure to include its length, attributes, timestamp and offset. */
const recordPrefixBytes = 32;

export function* piecesOf(
  compression: Compression,
  codec: Exclude<Codec, "none">,
  bytes: Uint8Array,
): Generator<Uint8Array, void> {
  yield* compression.decompressInPieces?.(codec, bytes) ?? [compression.decompress(codec, bytes, decompressedBytesMax)];
}

/**
 * Regroups the decompressed pieces of a batch into buffers of whole records. Yields an empty array for each piece
 * that completes no record. A record above `decompressedBytesMax` comes alone, truncated to its first bytes. A
 * malformed length is passed on for the reader to report.
 * @throws {DecompressionError} if the pieces end inside a record.
 */
export function* recordWindows(pieces: Iterable<Uint8Array>): Generator<Uint8Array, void> {
  /** The first bytes of a record whose length field continues in the next piece. */
  let head = noBytes;
  /** Collects a record that spans several decompressed pieces. */
  let record = noBytes;
  let size = 0;
  let filled = 0;
  for (const piece of pieces) {
    let rest = head.length === 0 ? piece : joinBytes([head, piece]);
    head = noBytes;
    while (rest.length > 0) {
      if (filled < size) {
        const part = rest.subarray(0, size - filled);
        if (filled < record.length) record.set(part.subarray(0, record.length - filled), filled);
        filled += part.length;
        rest = rest.subarray(part.length);
        yield filled === size ? record : noBytes;
        continue;
      }
      const { end, nextSize } = findWholeRecords(rest);
      yield rest.subarray(0, end);
      rest = rest.subarray(end);
      if (nextSize === undefined) {
        head = rest;
        break;
      }
      [size, filled] = [nextSize, 0];
      record = new Uint8Array(size > decompressedBytesMax ? recordPrefixBytes : size);
    }
  }
  if (filled < size || head.length > 0) throw new DecompressionError("damaged", "the data ends inside a record");
}

/**
 * Finds where the last whole record in `bytes` ends, and the size of the next record if its length field is
 * complete.
 */
function findWholeRecords(bytes: Uint8Array): { end: number; nextSize?: number } {
  const cursor = { bytes, at: 0, end: bytes.length };
  let end = 0;
  try {
    while (end < bytes.length) {
      const length = readVarint(cursor);
      if (length <= 0) return { end: bytes.length };
      const size = cursor.at + length - end;
      if (end + size > bytes.length) return { end, nextSize: size };
      end += size;
      cursor.at = end;
    }
  } catch (error) {
    if (!(error instanceof VarintError)) throw error;
    if (bytes.length - end >= lengthBytesMax) return { end: bytes.length };
  }
  return { end };
}

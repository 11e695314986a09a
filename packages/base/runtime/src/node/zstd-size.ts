// Bounds the decompressed size of zstd data from its frame and block headers. Source: RFC 8878, section 3.1.
//
//  frame: 28 b5 2f fd | descriptor | [window] | [dictionary id] | [content size] | blocks | [checksum, 4]
//  block: 3 bytes little-endian (last, 1 bit | type, 2 bits | size, 21 bits) | bytes

import { DecompressionError } from "@varve/model";

/**
 * The log2 of the largest zstd window that is accepted. It is that of zstd's highest level, 22, so that any Kafka
 * client's output is readable.
 */
export const zstdWindowLogMax = 27;

const frameMagic = 0xfd2fb528;
const skippableMagic = 0x184d2a50;
const singleSegmentBit = 0x20;
const checksumBit = 0x04;
const dictionaryIdBytes = [0, 1, 2, 4];
const blockTypes = { raw: 0, runLength: 1, compressed: 2, reserved: 3 };
const blockBytesMax = 131_072;

/**
 * Returns an upper bound on the decompressed size of zstd data.
 * @throws {DecompressionError} unless `bytes` is a sequence of complete frames.
 */
export function zstdBytesBound(bytes: Uint8Array): number {
  let at = 0;
  const skip = (length: number) => {
    at += length;
    if (at > bytes.length) throw corrupt("unexpected end of file");
  };
  const read = (length: number) => {
    skip(length);
    let value = 0;
    for (let index = 1; index <= length; index++) value = value * 256 + bytes[at - index]!;
    return value;
  };
  let total = 0;
  do {
    const magic = read(4);
    if (magic - (magic % 16) === skippableMagic) {
      skip(read(4));
      continue;
    }
    if (magic !== frameMagic) throw corrupt(`no frame starts at byte ${at - 4}`);
    const descriptor = read(1);
    const isSingleSegment = (descriptor & singleSegmentBit) !== 0;
    const window = isSingleSegment ? 0 : read(1);
    if (window > (zstdWindowLogMax - 10) << 3) throw corrupt(`its window exceeds 2^${zstdWindowLogMax} bytes`);
    if (read(dictionaryIdBytes[descriptor & 3]!) !== 0) throw corrupt("it needs a dictionary");
    const sizeBytes = descriptor >> 6 === 0 ? Number(isSingleSegment) : 1 << (descriptor >> 6);
    const declared = read(sizeBytes) + (sizeBytes === 2 ? 256 : 0);
    let possible = 0;
    for (let isLast = false; !isLast;) {
      const header = read(3);
      const type = (header >> 1) & 3;
      const size = header >> 3;
      if (type === blockTypes.reserved) throw corrupt(`the block at byte ${at - 3} has a reserved type`);
      // No block is larger than the window, which in a single segment is the content size.
      possible +=
        type === blockTypes.compressed ? Math.min(blockBytesMax, isSingleSegment ? declared : blockBytesMax) : size;
      skip(type === blockTypes.runLength ? 1 : size);
      isLast = (header & 1) !== 0;
    }
    if (declared > possible)
      throw corrupt(`a frame declares ${declared} bytes, but its blocks hold at most ${possible}`);
    if ((descriptor & checksumBit) !== 0) skip(4);
    total += possible;
  } while (at < bytes.length);
  return total;
}

function corrupt(what: string): DecompressionError {
  return new DecompressionError("damaged", `zstd: ${what}`);
}

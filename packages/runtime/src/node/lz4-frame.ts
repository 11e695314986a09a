// Decodes LZ4 frames block by block, to bound memory. lz4-napi decompresses the blocks.
// Frames are read as Kafka reads them: one frame, independent blocks, no dictionary. Source: the LZ4 frame format, version 1.6.2.
//
//  magic 04 22 4d 18 | flags | block size | [content size, 8] | header checksum | blocks | 00 00 00 00 | [content checksum, 4]
//  block: size, 4 bytes little-endian, the top bit set when it is uncompressed | bytes | [block checksum, 4]

import { DecompressionError } from "@varve/model";
import { CappedOutput } from "./capped-output.ts";
import { xxh32 } from "./xxh32.ts";

const magic = 0x184d2204;
const versionMask = 0xc0;
const version1 = 0x40;
const independentBit = 0x20;
const blockChecksumBit = 0x10;
const contentSizeBit = 0x08;
const contentChecksumBit = 0x04;
const dictionaryBit = 0x01;
const reservedFlagBits = 0x02;
const reservedSizeBits = 0x8f;
/** Keyed by bits 4-6 of the block size byte. */
const blockBytesMaxOf: ReadonlyMap<number, number> = new Map([
  [4, 65_536],
  [5, 262_144],
  [6, 1_048_576],
  [7, 4_194_304],
]);
const storedBit = 0x8000_0000;
/** The highest possible compression ratio: one match-length byte encodes at most 255 bytes. */
export const expansionMax = 256;

/**
 * @param prefixed the maximum output size (4 bytes, little-endian), then the block.
 * @throws if the block is corrupt.
 */
export type DecompressBlock = (prefixed: Uint8Array) => Uint8Array;

/** @throws {DecompressionError} unless `bytes` is exactly one valid frame within `outputBytesMax`. */
export function decompressLz4Frame(bytes: Uint8Array, outputBytesMax: number, decompressBlock: DecompressBlock): Uint8Array {
  if (bytes.length < 7) throw corrupt(`${bytes.length} bytes are too few for a header`);
  if (word(bytes, 0) !== magic) throw corrupt("bad magic number");
  const flags = bytes[4]!;
  if ((flags & versionMask) !== version1 || (flags & reservedFlagBits) !== 0) throw corrupt(`unsupported flags ${flags}`);
  if ((flags & independentBit) === 0) throw corrupt("its blocks depend on each other, which Kafka's format does not allow");
  if ((flags & dictionaryBit) !== 0) throw corrupt("it needs a dictionary");
  const blockBytesMax = blockBytesMaxOf.get(bytes[5]! >> 4);
  if (blockBytesMax === undefined || (bytes[5]! & reservedSizeBits) !== 0) throw corrupt(`block size ${bytes[5]} is invalid`);
  const headerEnd = 6 + ((flags & contentSizeBit) === 0 ? 0 : 8);
  if (bytes.length <= headerEnd) throw corrupt("truncated header");
  if (((xxh32(bytes.subarray(4, headerEnd)) >>> 8) & 0xff) !== bytes[headerEnd]) throw corrupt("its header does not match its checksum");

  const output = new CappedOutput(outputBytesMax);
  let at = headerEnd + 1;
  for (;;) {
    if (at + 4 > bytes.length) throw corrupt(`it ends at byte ${bytes.length}, without its end mark`);
    const sizeWord = word(bytes, at);
    at += 4;
    if (sizeWord === 0) break;
    const size = sizeWord & ~storedBit;
    const end = at + size;
    const checksumBytes = (flags & blockChecksumBit) === 0 ? 0 : 4;
    if (size > blockBytesMax || end + checksumBytes > bytes.length) throw corrupt(`the block at byte ${at} claims ${size} bytes`);
    const block = bytes.subarray(at, end);
    if (checksumBytes > 0 && xxh32(block) !== word(bytes, end)) throw corrupt(`the block at byte ${at} does not match its checksum`);
    if (sizeWord >= storedBit) output.push(block);
    else output.push(decodeBlock(block, blockBytesMax, output.remainingBytes, decompressBlock));
    at = end + checksumBytes;
  }
  const content = output.take();
  if ((flags & contentSizeBit) !== 0 && (word(bytes, 6) !== content.length || word(bytes, 10) !== 0)) {
    throw corrupt(`it holds ${content.length} bytes, not what its header says`);
  }
  if ((flags & contentChecksumBit) !== 0) {
    if (at + 4 > bytes.length || xxh32(content) !== word(bytes, at)) throw corrupt("its content does not match its checksum");
    at += 4;
  }
  if (at !== bytes.length) throw corrupt(`${bytes.length - at} trailing bytes`);
  return content;
}

function decodeBlock(block: Uint8Array, blockBytesMax: number, remainingBytes: number, decompressBlock: DecompressBlock): Uint8Array {
  const wanted = Math.min(blockBytesMax, block.length * expansionMax);
  // One extra byte is enough to detect that the block exceeds the limit.
  const allowed = Math.min(wanted, remainingBytes + 1);
  const prefixed = new Uint8Array(4 + block.length);
  new DataView(prefixed.buffer).setUint32(0, allowed, true);
  prefixed.set(block, 4);
  try {
    return decompressBlock(prefixed);
  } catch (cause) {
    if (allowed < wanted)
      throw new DecompressionError("too-large", `a block goes past the ${remainingBytes} bytes that are left`, { cause });
    throw corrupt(cause instanceof Error ? cause.message : String(cause), cause);
  }
}

function word(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

function corrupt(what: string, cause?: unknown): DecompressionError {
  return new DecompressionError("damaged", `lz4 frame: ${what}`, { cause });
}

// Decodes LZ4 frames block by block, to bound memory. lz4-napi decompresses the blocks. Frames are
// read as Kafka reads them: one frame, independent blocks, no dictionary. Source: the LZ4 frame
// format, version 1.6.2.
//
//  magic 04 22 4d 18 | flags | block size | [content size, 8] | header checksum | blocks | 00 00 00 00 | [content checksum, 4]
//  block: size, 4 bytes little-endian, the top bit set when it is uncompressed | bytes | [block checksum, 4]

import { DecompressionError } from "@varve/model";
import { Xxh32, xxh32 } from "./xxh32.ts";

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
/** An LZ4 frame's largest block size, keyed by bits 4-6 of its block size byte. */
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
 * Decompresses one LZ4 block.
 * @param prefixed the maximum output size (4 bytes, little-endian), then the block.
 * @throws if the block is corrupt.
 */
export type DecompressBlock = (prefixed: Uint8Array) => Uint8Array;

interface Block {
  readonly bytes: Uint8Array;
  readonly isStored: boolean;
  readonly outputBytesMax: number;
  readonly checksum: number | undefined;
}

/**
 * Returns an upper bound on an LZ4 frame's decompressed size.
 * @throws {DecompressionError} unless `bytes` is laid out as exactly one frame.
 */
export function lz4BytesBound(bytes: Uint8Array): number {
  let bound = 0;
  for (const { outputBytesMax } of blocksOf(bytes)) bound += outputBytesMax;
  return bound;
}

/**
 * Decompresses an LZ4 frame block by block.
 * @throws {DecompressionError} unless `bytes` is exactly one valid frame.
 */
export function* lz4Pieces(bytes: Uint8Array, decompressBlock: DecompressBlock): Generator<Uint8Array, void> {
  const flags = bytes[4] ?? 0;
  const hash = (flags & contentChecksumBit) === 0 ? undefined : new Xxh32();
  let length = 0;
  for (const block of blocksOf(bytes)) {
    if (block.checksum !== undefined && xxh32(block.bytes) !== block.checksum)
      throw corrupt("a block does not match its checksum");
    const piece = block.isStored ? new Uint8Array(block.bytes) : decodeBlock(block, decompressBlock);
    hash?.update(piece);
    length += piece.length;
    yield piece;
  }
  if ((flags & contentSizeBit) !== 0 && word(bytes, 6) + word(bytes, 10) * 2 ** 32 !== length) {
    throw corrupt(`it holds ${length} bytes, not what its header says`);
  }
  if (hash !== undefined && hash.digest() !== word(bytes, bytes.length - 4))
    throw corrupt("its content does not match its checksum");
}

function* blocksOf(bytes: Uint8Array): Generator<Block, void> {
  if (bytes.length < 7) throw corrupt(`${bytes.length} bytes are too few for a header`);
  if (word(bytes, 0) !== magic) throw corrupt("bad magic number");
  const flags = bytes[4]!;
  if ((flags & versionMask) !== version1 || (flags & reservedFlagBits) !== 0)
    throw corrupt(`unsupported flags ${flags}`);
  if ((flags & independentBit) === 0)
    throw corrupt("its blocks depend on each other, which Kafka's format does not allow");
  if ((flags & dictionaryBit) !== 0) throw corrupt("it needs a dictionary");
  const blockBytesMax = blockBytesMaxOf.get(bytes[5]! >> 4);
  if (blockBytesMax === undefined || (bytes[5]! & reservedSizeBits) !== 0)
    throw corrupt(`block size ${bytes[5]} is invalid`);
  const headerEnd = 6 + ((flags & contentSizeBit) === 0 ? 0 : 8);
  if (bytes.length <= headerEnd) throw corrupt("truncated header");
  if (((xxh32(bytes.subarray(4, headerEnd)) >>> 8) & 0xff) !== bytes[headerEnd])
    throw corrupt("its header does not match its checksum");

  let at = headerEnd + 1;
  for (;;) {
    if (at + 4 > bytes.length) throw corrupt(`it ends at byte ${bytes.length}, without its end mark`);
    const sizeWord = word(bytes, at);
    at += 4;
    if (sizeWord === 0) break;
    const size = sizeWord & ~storedBit;
    const end = at + size;
    const checksumBytes = (flags & blockChecksumBit) === 0 ? 0 : 4;
    if (size > blockBytesMax || end + checksumBytes > bytes.length)
      throw corrupt(`the block at byte ${at} claims ${size} bytes`);
    const isStored = sizeWord >= storedBit;
    const outputBytesMax = isStored ? size : Math.min(blockBytesMax, size * expansionMax);
    yield {
      bytes: bytes.subarray(at, end),
      isStored,
      outputBytesMax,
      checksum: checksumBytes > 0 ? word(bytes, end) : undefined,
    };
    at = end + checksumBytes;
  }
  if ((flags & contentChecksumBit) !== 0) at += 4;
  if (at > bytes.length) throw corrupt("its content checksum is truncated");
  if (at < bytes.length) throw corrupt(`${bytes.length - at} trailing bytes`);
}

/**
 * Decompresses one block of an LZ4 frame.
 * @throws {DecompressionError}
 */
export function decodeBlock(
  { bytes, outputBytesMax }: Pick<Block, "bytes" | "outputBytesMax">,
  decompressBlock: DecompressBlock,
): Uint8Array {
  const prefixed = new Uint8Array(4 + bytes.length);
  new DataView(prefixed.buffer).setUint32(0, outputBytesMax, true);
  prefixed.set(bytes, 4);
  try {
    return decompressBlock(prefixed);
  } catch (cause) {
    throw corrupt(cause instanceof Error ? cause.message : String(cause), cause);
  }
}

function word(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

function corrupt(what: string, cause?: unknown): DecompressionError {
  return new DecompressionError("damaged", `lz4 frame: ${what}`, { cause });
}

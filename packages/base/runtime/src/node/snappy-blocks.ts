// Snappy framing. Most clients write one raw block; Kafka's Java client and Varve use xerial framing.
// The first eight bytes distinguish the two. The snappy package handles the blocks.
//
//  xerial: 82 53 4e 41 50 50 59 00 | version, 4 | oldest version that can read it, 4 | blocks: size, 4 | raw block

import { DecompressionError } from "@varve/model";

const xerialMagic = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00];
const xerialHeaderBytes = 16;
const xerialVersion = 1;
/** Uncompressed bytes per written block, as in the Java library. */
const blockBytes = 32_768;
/** The highest possible compression ratio: a 64-byte copy is encoded in 3 bytes. */
export const expansionMax = 22;
const rawLengthBytesMax = 5;

/** Compresses or decompresses one raw block. Throws if it is corrupt. */
export type RawBlock = (bytes: Uint8Array) => Uint8Array;

export function compressXerial(bytes: Uint8Array, compressRaw: RawBlock): Uint8Array {
  const blocks: Uint8Array[] = [];
  let size = xerialHeaderBytes;
  for (let at = 0; at < bytes.length; at += blockBytes) {
    const block = compressRaw(bytes.subarray(at, at + blockBytes));
    blocks.push(block);
    size += 4 + block.length;
  }
  const framed = new Uint8Array(size);
  const view = new DataView(framed.buffer);
  framed.set(xerialMagic);
  view.setInt32(8, xerialVersion);
  view.setInt32(12, xerialVersion);
  let at = xerialHeaderBytes;
  for (const block of blocks) {
    view.setInt32(at, block.length);
    framed.set(block, at + 4);
    at += 4 + block.length;
  }
  return framed;
}

/**
 * Returns the decompressed size that snappy data declares.
 * @throws {DecompressionError} if `bytes` is neither a raw block nor in xerial framing.
 */
export function snappyBytesBound(bytes: Uint8Array): number {
  let bound = 0;
  for (const block of blocksOf(bytes)) bound += rawLength(block);
  return bound;
}

/**
 * Decompresses snappy data block by block.
 * @throws {DecompressionError} if `bytes` is neither a raw block nor in xerial framing, or a block holds more than
 * `blockBytesMax`.
 */
export function* snappyPieces(
  bytes: Uint8Array,
  blockBytesMax: number,
  decompressRaw: RawBlock,
): Generator<Uint8Array, void> {
  for (const block of blocksOf(bytes)) yield decodeBlock(block, blockBytesMax, decompressRaw);
}

function* blocksOf(bytes: Uint8Array): Generator<Uint8Array, void> {
  if (!xerialMagic.every((byte, index) => bytes[index] === byte)) return yield bytes;
  if (bytes.length < xerialHeaderBytes) throw corrupt("its header is truncated");
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (view.getInt32(12) > xerialVersion) throw corrupt(`unsupported xerial version ${view.getInt32(12)}`);
  let at = xerialHeaderBytes;
  while (at < bytes.length) {
    if (at + 4 > bytes.length) throw corrupt(`the size at byte ${at} is truncated`);
    const size = view.getInt32(at);
    at += 4;
    if (size <= 0 || size > bytes.length - at)
      throw corrupt(`the block at byte ${at} claims ${size} bytes, ${bytes.length - at} are left`);
    yield bytes.subarray(at, at + size);
    at += size;
  }
}

function decodeBlock(block: Uint8Array, bytesMax: number, decompressRaw: RawBlock): Uint8Array {
  const size = rawLength(block);
  if (size > bytesMax)
    throw new DecompressionError("too-large", `a snappy block of ${size} bytes exceeds the limit of ${bytesMax}`);
  if (size > block.length * expansionMax)
    throw corrupt(`${block.length} bytes cannot hold the ${size} that they claim`);
  try {
    return decompressRaw(block);
  } catch (cause) {
    throw new DecompressionError("damaged", cause instanceof Error ? cause.message : String(cause), { cause });
  }
}

/** Reads the uncompressed length, a varint at the start of a raw block. */
function rawLength(block: Uint8Array): number {
  let length = 0;
  for (let index = 0; index < rawLengthBytesMax; index++) {
    const byte = block[index];
    if (byte === undefined) throw corrupt("its length is truncated");
    length += (byte & 0x7f) * 2 ** (7 * index);
    if (byte < 0x80) return length;
  }
  throw corrupt(`its length has more than ${rawLengthBytesMax} bytes`);
}

function corrupt(what: string): DecompressionError {
  return new DecompressionError("damaged", `snappy: ${what}`);
}

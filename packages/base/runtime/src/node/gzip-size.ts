// Bounds the decompressed size of gzip data without decompressing it. Source: RFC 1952, section 2.3.

import { DecompressionError } from "@varve/model";

/** The first bytes of a gzip member: ID1, ID2 and the deflate method. */
const memberMagic = Buffer.of(0x1f, 0x8b, 0x08);
const reservedFlagBits = 0xe0;
const memberBytesMin = 20;
/** A generous bound on a gzip member's header, trailer and start of a block. */
const overheadBytes = 64;
/** The highest possible compression ratio of deflate, which encodes at most 258 bytes in two bits. */
const expansionMax = 1_032;

/**
 * Returns an upper bound on the decompressed size of gzip data. The trailer's size counts only the last member,
 * modulo 2^32, so it is used only where neither matters. Decompression checks it.
 * @returns infinity if the data does not end in a plausible trailer.
 * @throws {DecompressionError} if `bytes` does not start as gzip does.
 */
export function gzipBytesBound(bytes: Uint8Array): number {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (buffer.length < memberBytesMin || !memberMagic.equals(buffer.subarray(0, memberMagic.length))) {
    throw new DecompressionError("damaged", "gzip: incorrect header");
  }
  const possible = buffer.length * expansionMax;
  const declared = buffer.readUInt32LE(buffer.length - 4);
  // Deflate hardly ever enlarges its input, so a much smaller size is not a real trailer.
  if (declared < (buffer.length - overheadBytes) / 2 || declared > possible) return Number.POSITIVE_INFINITY;
  return possible < 2 ** 32 + declared && !mayHaveSecondMember(buffer) ? declared : possible;
}

function mayHaveSecondMember(buffer: Buffer): boolean {
  for (let at = buffer.indexOf(memberMagic, 1); at >= 0; at = buffer.indexOf(memberMagic, at + 1)) {
    if ((buffer[at + memberMagic.length]! & reservedFlagBits) === 0) return true;
  }
  return false;
}

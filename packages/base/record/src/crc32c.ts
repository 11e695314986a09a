// Chooses between the JavaScript and the native CRC-32C, and combines the checksums of two pieces.
// Source: zlib's crc32_combine.

import { type Compression, crc32cInScript, crc32cPolynomial } from "@varve/model";

export { crc32cInScript };

/**
 * From this many bytes on, the native CRC-32C is faster than the JavaScript one, even with the subarray that it
 * needs.
 */
export const nativeCrcBytesMin = 256;

/** The unsigned checksum of `bytes[from, to)`. */
export function crc32c(bytes: Uint8Array, from: number, to: number, compression: Compression): number {
  return to - from < nativeCrcBytesMin ? crc32cInScript(bytes, from, to) : compression.crc32c(bytes.subarray(from, to));
}

/** Multiplies polynomials over GF(2), modulo the CRC polynomial. Bit 31 is the coefficient of x^0. */
function product(one: number, other: number): number {
  let result = 0;
  let shifted = other;
  for (let bit = 0x8000_0000; bit !== 0; bit >>>= 1) {
    if ((one & bit) !== 0) result ^= shifted;
    if ((one & (bit - 1)) === 0) break;
    shifted = (shifted & 1) !== 0 ? (shifted >>> 1) ^ crc32cPolynomial : shifted >>> 1;
  }
  return result;
}

/** The polynomials x^(8 * 2^k) modulo the CRC polynomial, indexed by k. Each shifts a checksum past 2^k bytes. */
const powers = /* @__PURE__ */ buildPowers();

function buildPowers(): Int32Array {
  const built = new Int32Array(32);
  // x^8
  built[0] = 0x0080_0000;
  for (let at = 1; at < built.length; at++) built[at] = product(built[at - 1]!, built[at - 1]!);
  return built;
}

/**
 * Computes the unsigned checksum of a concatenation from the checksums of its two parts.
 * @param secondBytes the length of the second part, below 2^32.
 */
export function joinedCrc32c(first: number, second: number, secondBytes: number): number {
  // Shifting zero, the checksum of empty input, yields zero.
  if (first === 0) return second;
  let shifted = first;
  for (let bits = secondBytes, at = 0; bits !== 0; bits >>>= 1, at++)
    if ((bits & 1) !== 0) shifted = product(powers[at]!, shifted);
  return (shifted ^ second) >>> 0;
}

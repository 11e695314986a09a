// Reads and writes big-endian integers with shifts, which is cheaper than a DataView per batch.

import { ClusterError } from "./errors.ts";
import { InvariantError } from "./invariant.ts";

/** 2^32, the weight of an int64's upper half. */
const high = 4_294_967_296;

export function readInt16(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) >> 16) | bytes[at + 1]!;
}

export function readInt32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

export function readUint32(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
}

/**
 * Reads a big-endian int64 as a number. Values outside ±(2^53 - 1) are rounded. Callers check with
 * `Number.isSafeInteger`.
 */
export function readInt64(bytes: Uint8Array, at: number): number {
  const upper = (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
  const lower = (bytes[at + 4]! << 24) | (bytes[at + 5]! << 16) | (bytes[at + 6]! << 8) | bytes[at + 7]!;
  return upper * high + (lower >>> 0);
}

/**
 * Reads a big-endian uint64 as a number.
 * @throws {ClusterError} INVALID_REQUEST above 2^53 - 1, which `writeUint64` never writes.
 */
export function readUint64(bytes: Uint8Array, at: number): number {
  const value = readUint32(bytes, at) * high + readUint32(bytes, at + 4);
  if (!Number.isSafeInteger(value)) throw new ClusterError("INVALID_REQUEST", `a number above 2^53 - 1 at byte ${at}`);
  return value;
}

export function writeInt16(into: Uint8Array, at: number, value: number): void {
  into[at] = value >>> 8;
  into[at + 1] = value;
}

/** Writes a signed or unsigned 32-bit integer, big-endian. */
export function writeInt32(into: Uint8Array, at: number, value: number): void {
  into[at] = value >>> 24;
  into[at + 1] = value >>> 16;
  into[at + 2] = value >>> 8;
  into[at + 3] = value;
}

/** Writes a safe integer as a big-endian int64. */
export function writeInt64(into: Uint8Array, at: number, value: number): void {
  writeInt32(into, at, Math.floor(value / high));
  writeInt32(into, at + 4, value >>> 0);
}

export function writeUint64(into: Uint8Array, at: number, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) throw new InvariantError(`${value} is not an unsigned safe integer`);
  writeInt64(into, at, value);
}

/** Writes a safe, non-negative integer as a varint, and returns the position after it. */
export function writeUnsignedVarint(into: Uint8Array, start: number, value: number): number {
  let [at, rest] = [start, value];
  for (; rest >= 128; rest = Math.floor(rest / 128)) into[at++] = rest | 128;
  into[at] = rest;
  return at + 1;
}

// Reads and writes the parts of text protocols' frames. Text has one character per byte, like a `Subject`.

import { subjectOfBytes } from "@varve/model";

const slabBytes = 8_192;
let slab = new ArrayBuffer(0);
let slabUsed = 0;

/** Zeroed bytes for an outgoing frame. Small frames share a buffer, which is much cheaper than one each. */
export function allocateFrame(length: number): Uint8Array {
  if (length > slabBytes / 4) return new Uint8Array(length);
  if (slabUsed + length > slab.byteLength) {
    slab = new ArrayBuffer(slabBytes);
    slabUsed = 0;
  }
  slabUsed += length;
  return new Uint8Array(slab, slabUsed - length, length);
}

/**
 * Writes text into a frame at `at`.
 * @returns the index after the text.
 */
export function writeText(into: Uint8Array, at: number, text: string): number {
  for (let index = 0; index < text.length; index += 1) into[at + index] = text.charCodeAt(index);
  return at + text.length;
}

export function isTextAt(bytes: Uint8Array, start: number, end: number, text: string): boolean {
  if (end - start !== text.length) return false;
  for (let index = 0; index < text.length; index += 1)
    if (bytes[start + index] !== text.charCodeAt(index)) return false;
  return true;
}

/**
 * Reads a range of bytes as text.
 * @param likely is returned if it equals the text, which saves building and hashing a new string.
 */
export function readText(bytes: Uint8Array, start: number, end: number, likely = ""): string {
  return isTextAt(bytes, start, end, likely) ? likely : subjectOfBytes(bytes.subarray(start, end));
}

/** The value of 1 to 15 decimal digits, or -1 for anything else. */
export function readDecimal(bytes: Uint8Array, start: number, end: number): number {
  if (end <= start || end - start > 15) return -1;
  let value = 0;
  for (let at = start; at < end; at += 1) {
    const digit = bytes[at]! - 0x30;
    if (digit < 0 || digit > 9) return -1;
    value = value * 10 + digit;
  }
  return value;
}

/** Any text as printable ASCII of bounded length, so that an error line can quote it. */
export function printable(text: string, lengthMax: number): string {
  return text.slice(0, lengthMax).replace(/[^ -~]/g, "?");
}

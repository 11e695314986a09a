// Encodings of spilled values. Only the process that wrote them reads them, so they need no version or byte order.

import type { SpillCodec } from "./spill-map.ts";

/** Converts between numbers and bytes, so that a small value needs no buffer of its own. */
let converter = viewsOf(64);

function viewsOf(count: number): { readonly numbers: Float64Array; readonly bytes: Uint8Array } {
  const numbers = new Float64Array(count);
  return { numbers, bytes: new Uint8Array(numbers.buffer) };
}

export function bytesOfNumbers(numbers: readonly number[]): Uint8Array {
  if (numbers.length > converter.numbers.length) converter = viewsOf(numbers.length);
  converter.numbers.set(numbers);
  return converter.bytes.slice(0, 8 * numbers.length);
}

export function numbersIn(bytes: Uint8Array): number[] {
  if (bytes.length > converter.bytes.length) converter = viewsOf(bytes.length / 8);
  converter.bytes.set(bytes);
  const numbers: number[] = [];
  for (let at = 0; at < bytes.length / 8; at += 1) numbers.push(converter.numbers[at]!);
  return numbers;
}

export const numbersCodec: SpillCodec<readonly number[]> = {
  chunkBytes: 16,
  encode: bytesOfNumbers,
  decode: numbersIn,
};

export const numberCodec: SpillCodec<number> = {
  chunkBytes: 8,
  encode: (value) => bytesOfNumbers([value]),
  decode: (bytes) => numbersIn(bytes)[0]!,
};

/** For a map that is used as a set. */
export const memberCodec: SpillCodec<true> = { chunkBytes: 0, encode: () => new Uint8Array(0), decode: () => true };

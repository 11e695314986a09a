// FNV-1a hashes of record keys and member ids. They are stored, so the function must never change.
// The partitioner's murmur2 would not do: the keys of one partition agree in part of it.

import { encodeUtf8 } from "@varve/model";

/**
 * The FNV-1a hash of the bytes in [from, end), as an int32. It is never 0, which stands for no key or no
 * owner.
 */
export function hashBytes(bytes: Uint8Array, from = 0, end: number = bytes.length): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = from; at < end; at += 1) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193);
  return hash || 1;
}

let last = { text: "", hash: hashBytes(new Uint8Array(0)) };

export function hashText(text: string): number {
  if (text !== last.text) last = { text, hash: hashBytes(encodeUtf8(text)) };
  return last.hash;
}

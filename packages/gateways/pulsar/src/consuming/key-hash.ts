// MurmurHash3 (x86, 32 bits, seed 0), by which Pulsar's clients name ranges of keys.

import { avalanche, rotate } from "@varve/model";

/** Hashes a message's key for Key_Shared. The result has no sign bit, as in Pulsar. */
export function keyHashOf(bytes: Uint8Array): number {
  let hash = 0;
  for (let at = 0; at < bytes.length; at += 4) {
    const word = bytes[at]! | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24);
    hash ^= Math.imul(rotate(Math.imul(word, 0xcc9e2d51), 15), 0x1b873593);
    if (at + 4 <= bytes.length) hash = (Math.imul(rotate(hash, 13), 5) + 0xe6546b64) | 0;
  }
  return avalanche(hash ^ bytes.length) & 0x7fffffff;
}

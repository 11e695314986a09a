// Kafka's murmur2 key hash, so that a key maps to the same partition as with its Java client.

const seed = 0x9747b28c;
const multiplier = 0x5bd1e995;

/**
 * Hashes a record key to an int32, as Kafka's partitioner does. Source: MurmurHash2 by Austin Appleby, with
 * Kafka's seed.
 */
export function murmur2(bytes: Uint8Array, start = 0, end: number = bytes.length): number {
  let hash = seed ^ (end - start);
  let at = start;
  for (const stop = end - 3; at < stop; at += 4) {
    let word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    word = Math.imul(word, multiplier);
    word ^= word >>> 24;
    hash = Math.imul(hash, multiplier) ^ Math.imul(word, multiplier);
  }
  const left = end - at;
  if (left === 3) hash ^= bytes[at + 2]! << 16;
  if (left >= 2) hash ^= bytes[at + 1]! << 8;
  if (left >= 1) hash = Math.imul(hash ^ bytes[at]!, multiplier);
  hash = Math.imul(hash ^ (hash >>> 13), multiplier);
  return hash ^ (hash >>> 15);
}

/**
 * Returns the partition that Kafka's default partitioner chooses for this key.
 * @param partitionCount at least 1.
 */
export function partitionForKey(key: Uint8Array, partitionCount: number): number {
  return partitionForHash(murmur2(key), partitionCount);
}

export function partitionForHash(hash: number, partitionCount: number): number {
  return (hash & 0x7fff_ffff) % partitionCount;
}

/** The hash under which the key index lists a key: murmur2, unsigned. */
export function keyHashOf(bytes: Uint8Array, start?: number, end?: number): number {
  return murmur2(bytes, start, end) >>> 0;
}

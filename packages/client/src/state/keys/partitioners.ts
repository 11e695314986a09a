// The default partitioners of the common clients. Each takes a hash of the key modulo the partition count.

import { murmur2 } from "@varve/record";

export interface Partitioner {
  readonly name: string;
  /** Hashes a record's key to a non-negative integer. */
  hash(key: Uint8Array): number;
}

/**
 * The default partitioners of common Kafka clients, the SDK's own first. Sets of them are stored as
 * bits in this order, so add new partitioners at the end.
 */
export const partitioners: readonly Partitioner[] = [
  { name: "murmur2", hash: (key) => murmur2(key) & 0x7fff_ffff },
  // librdkafka's default.
  { name: "CRC32", hash: crc32 },
  // Sarama's default.
  { name: "FNV-1a", hash: fnv1a },
];
export const ownPartitioner = 1;
export const allPartitioners: number = 2 ** partitioners.length - 1;

/**
 * Finds out which known Kafka partitioners would send `key` to `partition`, out of `count` partitions.
 * @param candidates the partitioners to test, with one bit per index in `partitioners`.
 * @returns the bits of those that would.
 */
export function fittingPartitioners(candidates: number, key: Uint8Array, partition: number, count: number): number {
  let fitting = 0;
  for (let at = 0; at < partitioners.length; at += 1)
    if ((candidates >> at) & 1 && partitioners[at]!.hash(key) % count === partition) fitting |= 1 << at;
  return fitting;
}

function crc32(key: Uint8Array): number {
  let crc = -1;
  for (const byte of key) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (0xedb8_8320 & -(crc & 1));
  }
  return ~crc >>> 0;
}

function fnv1a(key: Uint8Array): number {
  return Math.abs(key.reduce((hash, byte) => Math.imul(hash ^ byte, 0x0100_0193), 0x811c_9dc5 | 0));
}

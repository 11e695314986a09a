// Finds the partitions that hold a key's records from before its topic grew.

import type { Growth, Offset } from "@varve/model";
import { murmur2 } from "./murmur2.ts";

/** A topic's growths, oldest first, and the partition count that the last one led to. */
export interface GrownTopic {
  readonly growths: readonly Growth[];
  readonly partitionCount: number;
}

/** The records of `partition` below `end`, among which a key may have earlier records. */
export interface FormerPlace {
  readonly partition: number;
  readonly end: Offset;
}

/**
 * Returns the places that must be finished before a keyed record is handled, to keep its key in order. There are
 * none if the key never moved, or if the record is not where its key belonged, as with an explicit partition.
 */
export function formerPlaces(topic: GrownTopic, partition: number, offset: number, key: Uint8Array): FormerPlace[] {
  const passed = growthsPassed(topic.growths, partition, offset);
  if (passed === 0) return [];
  const hash = murmur2(key) & 0x7fff_ffff;
  if (hash % partitionCountAt(topic, partition, offset) !== partition) return [];
  const places: FormerPlace[] = [];
  for (let at = 0; at < passed; at += 1) {
    const { points } = topic.growths[at]!;
    const former = hash % points.length;
    if (former !== partition) places.push({ partition: former, end: points[former]! });
  }
  return places;
}

/** The reverse of {@link formerPlaces}: the other partitions to which later growths have moved a record's key. */
export function laterPartitions(topic: GrownTopic, partition: number, offset: number, key: Uint8Array): number[] {
  const counts = [...topic.growths.map(({ points }) => points.length), topic.partitionCount];
  const hash = murmur2(key) & 0x7fff_ffff;
  const [own, ...later] = counts.slice(growthsPassed(topic.growths, partition, offset)).map((count) => hash % count);
  return own === partition ? later.filter((other) => other !== partition) : [];
}

/** The partition count that the topic had when a record was written. */
export function partitionCountAt({ growths, partitionCount }: GrownTopic, partition: number, offset: number): number {
  return growths[growthsPassed(growths, partition, offset)]?.points.length ?? partitionCount;
}

/** Counts the growths that happened before a record was written. */
export function growthsPassed(growths: readonly Growth[], partition: number, offset: number): number {
  return growths.findLastIndex(({ points }) => offset >= (points[partition] ?? 0)) + 1;
}

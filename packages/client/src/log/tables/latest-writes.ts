// Finds the latest write of a key that has records in several partitions, as it does after
// partitions were added. The order in which the partitions are read has no influence.

import type { ConsumerRecord } from "../../base/records/consumer-record.ts";

/** The last record of a key in one partition. */
interface Write {
  readonly partition: number;
  readonly timestamp: number;
  /** The partition count that the topic had when the record was written, as far as its growth points tell. */
  readonly placedUnder: number;
  /**
   * Whether the record was written after the table began to load. If so, it counts as newer than all records that
   * existed then, whatever their timestamps.
   */
  readonly isLive: boolean;
  /** The decoded value, or undefined for a tombstone. */
  readonly row: unknown;
}

/**
 * The least number of deleted keys that a table remembers. Otherwise an older value that arrives late from another
 * partition would bring its key back.
 */
const deletionsKept = 50_000;

export class LatestWrites {
  readonly #ends: readonly number[];
  readonly #partitioner: (key: string, partitionCount: number) => number;
  /** For each key, its last record in every partition that has one, newest first. */
  readonly #byKey = new Map<string, Write[]>();
  /** The keys without a value in any partition, oldest first. */
  readonly #deleted = new Set<string>();
  #partitionCount: number;

  /**
   * Starts without any keys.
   * @param ends the end offset of each partition when the table began to open.
   */
  constructor(ends: readonly number[], partitioner: (key: string, partitionCount: number) => number) {
    this.#ends = ends;
    this.#partitioner = partitioner;
    this.#partitionCount = ends.length;
  }

  /**
   * Notes a record of a key. Each partition's records must come in order.
   * @returns the key's latest write.
   */
  add(key: string, { partition, offset, timestamp }: ConsumerRecord, row: unknown, placedUnder: number): Write {
    this.#partitionCount = Math.max(this.#partitionCount, partition + 1);
    const writes: Write[] = [
      { partition, timestamp, placedUnder, isLive: offset >= (this.#ends[partition] ?? 0), row },
    ];
    for (const other of this.#byKey.get(key) ?? []) if (other.partition !== partition) writes.push(other);
    if (writes.length > 1) writes.sort(latestFirst(this.#partitioner(key, this.#partitionCount)));
    this.#byKey.set(key, writes);
    this.#deleted.delete(key);
    if (!writes.some(hasValue)) this.#deleted.add(key);
    return writes[0]!;
  }

  /** Whether a partition still has a value of the key that a write to another one has replaced. */
  hasReplacedValue(key: string): boolean {
    return this.#byKey.get(key)!.findLastIndex(hasValue) > 0;
  }

  /**
   * Yields the key and partition of each value that compaction may never remove: one that a write to another
   * partition has replaced, or one outside the partition that its key hashes to. The latter counts even as the
   * key's only value, since a tombstone in the proper partition may have deleted it and expired.
   */
  *misplaced(): Iterable<{ key: string; partition: number }> {
    for (const [key, writes] of this.#byKey) {
      const expected = this.#partitioner(key, this.#partitionCount);
      for (const write of writes)
        if (hasValue(write) && (write !== writes[0] || write.partition !== expected))
          yield { key, partition: write.partition };
    }
  }

  forgetOldDeletions(): void {
    if (this.#deleted.size < 2 * deletionsKept) return;
    for (const key of this.#deleted) {
      if (this.#deleted.size === deletionsKept) return;
      this.#deleted.delete(key);
      this.#byKey.delete(key);
    }
  }

  clear(): void {
    this.#byKey.clear();
    this.#deleted.clear();
  }
}

function hasValue({ row }: Write): boolean {
  return row !== undefined;
}

/**
 * Returns a comparator that sorts a key's writes latest first.
 * @param expected the partition to which writers now send the key.
 */
function latestFirst(expected: number): (one: Write, other: Write) => number {
  return (one, other) =>
    other.placedUnder - one.placedUnder ||
    Number(other.isLive) - Number(one.isLive) ||
    other.timestamp - one.timestamp ||
    Number(other.partition === expected) - Number(one.partition === expected) ||
    other.partition - one.partition;
}

// Holds the fetched records of one partition until a merge by timestamp has delivered them.

import type { ConsumerRecord } from "@varve/client";
import { detached, recordSize } from "@varve/client/tooling";
import type { Slice } from "./reader.ts";

/** Roughly the heap size of a decoded record or header, without its content. */
const objectBytes = 256;

export interface BufferedSlice extends Slice {
  /** The memory that these fetched records count against the limit of a merge by timestamp. */
  readonly bytes: number;
  /** The timestamp of the record at `nextOffset`, if `trim` has dropped that record. */
  readonly nextTimestamp?: number;
}

export class MergeInput {
  readonly partition: number;
  readonly until: number;
  /** The partition's sort key in the merge: the timestamp of its next record, or -Infinity while that is unknown. */
  timestamp: number = Number.NEGATIVE_INFINITY;
  /** The partition's next record to be merged. Undefined if the current fetch is used up. */
  head: ConsumerRecord | undefined;
  current: BufferedSlice | undefined;
  /** The partition's next fetch of records, if it has arrived before the current one is used up. */
  prefetched: BufferedSlice | undefined;
  #rest: Iterator<ConsumerRecord> | undefined;

  constructor(partition: number, until: number) {
    this.partition = partition;
    this.until = until;
  }

  /**
   * Whether this partition's next record comes before the other's. Ties go to the lower partition, since a topic
   * that grows moves most keys to higher ones.
   */
  precedes(other: MergeInput | undefined): boolean {
    if (other === undefined) return true;
    return this.timestamp === other.timestamp ? this.partition < other.partition : this.timestamp < other.timestamp;
  }

  open(slice: BufferedSlice): void {
    this.current = slice;
    this.#rest = slice.records[Symbol.iterator]();
    this.advance();
  }

  /** Moves `head` to the next record. @throws if that record is malformed. */
  advance(): void {
    const { nextOffset, nextTimestamp } = this.current!;
    const { done, value } = this.#rest!.next();
    this.head = done || value.offset >= nextOffset ? undefined : value;
    this.timestamp = this.head?.timestamp ?? nextTimestamp ?? Number.NEGATIVE_INFINITY;
    if (this.head === undefined) this.#rest = undefined;
  }

  /**
   * Frees memory by replacing the current fetch with copies of its next records, up to `bytesMax`. The rest must
   * be fetched again. The partition's place in the merge order stays.
   */
  trim(bytesMax: number): void {
    const records: ConsumerRecord[] = [];
    let bytes = 0;
    try {
      while (this.head !== undefined) {
        bytes += memoryOf(this.head);
        if (bytes > bytesMax) break;
        records.push(detached(this.head));
        this.advance();
      }
    } catch {
      // The next fetch starts at `head`, and meets the malformed record after it again.
      records.pop();
    }
    const nextOffset = this.head?.offset ?? this.current!.nextOffset;
    this.open({ partition: this.partition, records, nextOffset, nextTimestamp: this.timestamp, bytes: 0 });
  }
}

/** Estimates the memory of a decoded record. */
export function memoryOf(record: ConsumerRecord): number {
  return recordSize(record, objectBytes);
}

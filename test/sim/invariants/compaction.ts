// C1 to C3: compares the replicas of a compacted partition with its full history. Records enter
// the history when they are committed, which is before any cleaner may touch them.

import { attributesOf, isControl, isTransactional, producerIdOf, readControlBatch, readRecords } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { getOrInsert } from "../../support/get-or-insert.ts";
import type { StoredBatches } from "./stored-batches.ts";
import { failInvariant } from "./table.ts";

export interface KeyedRecord {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly timestamp: number;
  readonly key: string;
  /** Null for a tombstone. */
  readonly value: string | null;
  /** Set if the record belongs to a transaction. */
  readonly producerId?: number | undefined;
  /** Set if it ends one. */
  readonly marker?: string | undefined;
}

/** What a replica holds of the offsets from `start` up to `end`. */
export interface RecordRange {
  readonly start: number;
  readonly end: number;
  readonly records: readonly KeyedRecord[];
}

/** Stops early at a missing batch: compaction keeps the offset ranges of batches contiguous. */
export function readRange(stored: StoredBatches, start: number, end: number): RecordRange {
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");
  const records: KeyedRecord[] = [];
  let next = start;
  stored.seek(start);
  for (let batch = stored.next(end); batch !== undefined && batch.baseOffset <= next; batch = stored.next(end)) {
    // During a swap, a cleaned segment overlaps the segments that it replaces.
    if (batch.lastOffset < next) continue;
    const bytes = stored.bytesOf(batch);
    const attributes = attributesOf(bytes, 0);
    const producerId = isTransactional(attributes) ? producerIdOf(bytes, 0) : undefined;
    const marker = isControl(attributes) ? readControlBatch(bytes, 0, nodeCompression)[0]?.type : undefined;
    for (const { offset, timestamp, key, value } of readRecords(bytes, 0, nodeCompression)) {
      if (offset >= next)
        records.push({
          offset,
          leaderEpoch: batch.leaderEpoch,
          timestamp,
          key: text(key!),
          value: value ? text(value) : null,
          producerId,
          marker,
        });
    }
    next = batch.lastOffset + 1;
  }
  return { start, end: next, records };
}

export class CompactedHistory {
  /** The highest cleaning target of any replica so far. Above it, replicas are byte-identical. */
  compactedEnd = 0;
  #end = 0;
  readonly #byOffset = new Map<number, KeyedRecord>();
  readonly #latest = new Map<string, KeyedRecord>();
  /** The records of open transactions, by producer id. */
  readonly #open = new Map<number, KeyedRecord[]>();

  get end(): number {
    return this.#end;
  }

  append({ end, records }: RecordRange): void {
    this.#end = end;
    for (const record of records) {
      this.#byOffset.set(record.offset, record);
      const { producerId, marker } = record;
      if (producerId === undefined) this.#publish(record);
      else if (marker === undefined) getOrInsert(this.#open, producerId, []).push(record);
      else {
        if (marker === "COMMIT") for (const written of this.#open.get(producerId) ?? []) this.#publish(written);
        this.#open.delete(producerId);
      }
    }
  }

  #publish(record: KeyedRecord): void {
    if (record.offset > (this.#latest.get(record.key)?.offset ?? -1)) this.#latest.set(record.key, record);
  }

  /** @returns whether the replica has dropped a tombstone. @throws {Error} on a violation. */
  check(replica: string, { start, end, records }: RecordRange): boolean {
    const held = new Map<string, number>();
    for (const record of records) {
      if (!isSame(record, this.#byOffset.get(record.offset)))
        failInvariant("C3", `${replica}: offset ${record.offset} is not as committed`);
      // A later record of an open or aborted transaction does not replace the latest committed one.
      if (record.offset <= (this.#latest.get(record.key)?.offset ?? -1)) held.set(record.key, record.offset);
    }
    let hasDroppedTombstone = false;
    for (const { key, offset, value } of this.#latest.values()) {
      if (offset < start || offset >= end || held.get(key) === offset) continue;
      const name = JSON.stringify(key);
      if (value !== null) failInvariant("C1", `${replica} lacks offset ${offset}, the latest value of ${name}`);
      const older = this.#byOffset.get(held.get(key) ?? -1);
      if (older !== undefined && older.value !== null)
        failInvariant("C2", `${replica} holds ${name} at ${older.offset} without its tombstone at ${offset}`);
      hasDroppedTombstone = true;
    }
    return hasDroppedTombstone;
  }
}

function isSame(record: KeyedRecord, other: KeyedRecord | undefined): boolean {
  return (
    record.key === other?.key &&
    record.value === other.value &&
    record.timestamp === other.timestamp &&
    record.leaderEpoch === other.leaderEpoch
  );
}

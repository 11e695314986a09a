// The unfinished records of one partition in `run`: which may start next, and the low watermark
// below which all are finished. Records are decoded only when a worker asks for one.

import type { Offset } from "@varve/model";
import { decodeFinished, encodeFinished, type FinishedOffsets, finishedSpanMax } from "@varve/model";
import { type ConsumerRecord, detached, recordSize } from "../../base/records/consumer-record.ts";
import type { ConsumedBatch } from "../consumer/consumed-batch.ts";
import type { Checkpoint } from "../group/group-options.ts";
import { partitionOfKey } from "../producer/partitioner.ts";

/** Estimated heap size of a decoded record or of a header, without its bytes. */
const objectBytes = 400;
/**
 * The number of distinct key hashes. Keys are compared by hash, and a collision only makes two keys wait for each
 * other.
 */
const keyHashes = 2 ** 30;

export interface Task {
  record: ConsumerRecord;
  /**
   * The hash of the record's key, which orders records with the same key. Undefined for a record that waits for no
   * other.
   */
  readonly keyHash: number | undefined;
  /** The leader epoch of the record at the previous offset, if there is one. */
  readonly previousEpoch: number | undefined;
  /** The record's estimated size, which counts against the memory budget for decoded records. */
  bytes: number;
  /** The partition's next record with the same key, which may start only once this record has finished. */
  successor: Task | undefined;
}

export interface PartitionQueueOptions {
  readonly start: Checkpoint;
  readonly isByKey: boolean;
  /** The memory left for decoded records, shared by all partitions. Each partition may always hold one record. */
  readonly budget: { freeBytes: number };
  /** Called when the queue no longer holds the batch. */
  readonly batchEnded: (batch: ConsumedBatch) => void;
}

export class PartitionQueue {
  readonly #options: PartitionQueueOptions;
  readonly #batches: ConsumedBatch[] = [];
  #records: Iterator<ConsumerRecord> | undefined;
  /** The records that are decoded but unfinished, by ascending offset. */
  readonly #pending = new Map<number, Task>();
  readonly #lastOfKey = new Map<number, Task>();
  /** The records that may start now, because the previous record with their key has finished. */
  readonly #unblocked: Task[] = [];
  /** The offset of the partition's first record that has not been decoded for a handler yet. */
  #cursor: Offset;
  #cursorEpoch: number | undefined;
  #highestEpoch = 0;
  /** A lower bound on the partition's first unfinished offset. */
  #floor = 0;
  /**
   * The offsets above the committed one whose records the partition's previous owner has already finished,
   * according to the commit's metadata. They are skipped.
   */
  #inherited: FinishedOffsets | undefined;

  constructor(options: PartitionQueueOptions) {
    const { offset, leaderEpoch, metadata } = options.start;
    this.#options = options;
    this.#cursor = offset;
    this.#cursorEpoch = leaderEpoch;
    this.#inherited = decodeFinished(offset, metadata);
  }

  push(batch: ConsumedBatch): void {
    this.#batches.push(batch);
  }

  /**
   * Returns the partition's next record that may be handed to a handler. Undefined if none is fetched, or all must
   * wait for earlier records.
   * @throws {DamagedRecordsError}
   */
  take(): Task | undefined {
    if (this.#unblocked.length > 0) return this.#unblocked.shift();
    while (this.#mayDecode()) {
      const task = this.#decode();
      if (task === undefined) continue;
      if (task.keyHash === undefined) return task;
      const predecessor = this.#lastOfKey.get(task.keyHash);
      this.#lastOfKey.set(task.keyHash, task);
      if (predecessor === undefined) return task;
      predecessor.successor = task;
      task.record = detached(task.record);
    }
    return undefined;
  }

  finish({ record, bytes, keyHash, successor }: Task): void {
    this.#pending.delete(record.offset);
    this.#options.budget.freeBytes += bytes;
    if (successor !== undefined) this.#unblocked.push(successor);
    else if (keyHash !== undefined) this.#lastOfKey.delete(keyHash);
  }

  /** The first unfinished offset. */
  get finishedBelow(): Offset {
    return this.#pending.values().next().value?.record.offset ?? this.#cursor;
  }

  /** Returns what to commit: the first unfinished offset, with the finished offsets above it as metadata. */
  readonly checkpoint = (): Checkpoint => {
    const first = this.#pending.values().next().value;
    const offset = this.finishedBelow;
    const inherited = this.#inherited;
    const metadata = encodeFinished(offset, {
      end: Math.max(this.#cursor, inherited?.end ?? 0),
      leaderEpoch: inherited?.leaderEpoch ?? this.#highestEpoch,
      has: (at) => (at < this.#cursor ? !this.#pending.has(at) : inherited?.has(at) === true),
    });
    return { offset, leaderEpoch: first === undefined ? this.#cursorEpoch : first.previousEpoch, metadata };
  };

  /**
   * Drops the partition's queued batches, and frees the memory budget that they and its decoded records used.
   * Handler calls that are running may still finish.
   */
  dispose(): void {
    for (const batch of this.#batches.splice(0)) this.#options.batchEnded(batch);
    for (const task of this.#pending.values()) {
      this.#options.budget.freeBytes += task.bytes;
      task.bytes = 0;
    }
  }

  #mayDecode(): boolean {
    const batch = this.#batches[0];
    if (batch === undefined) return false;
    if (this.#pending.size === 0) return true;
    // An offset reset may lead back to offsets that are still pending.
    if (!this.#options.isByKey || this.#options.budget.freeBytes <= 0 || batch.nextOffset < this.#cursor) return false;
    if (this.#cursor - this.#floor >= finishedSpanMax) this.#floor = this.#pending.keys().next().value!;
    return this.#cursor - this.#floor < finishedSpanMax;
  }

  /**
   * Decodes the next record.
   * @returns undefined at the end of a batch, and for a record that is already finished.
   */
  #decode(): Task | undefined {
    this.#records ??= this.#batches[0]![Symbol.iterator]();
    const next = this.#records.next();
    if (next.done) {
      this.#endBatch();
      return undefined;
    }
    const record = next.value;
    const { offset, key, leaderEpoch = 0 } = record;
    const previousEpoch = offset === this.#cursor ? this.#cursorEpoch : undefined;
    this.#cursor = (offset + 1) as Offset;
    this.#cursorEpoch = leaderEpoch;
    this.#highestEpoch = leaderEpoch;
    if (this.#inherited !== undefined && (offset >= this.#inherited.end || leaderEpoch > this.#inherited.leaderEpoch))
      this.#inherited = undefined;
    if (this.#inherited?.has(offset)) return undefined;
    const keyHash = this.#options.isByKey && key !== null ? partitionOfKey(key, keyHashes) : undefined;
    const task: Task = { record, keyHash, previousEpoch, bytes: recordSize(record, objectBytes), successor: undefined };
    this.#pending.set(offset, task);
    this.#options.budget.freeBytes -= task.bytes;
    return task;
  }

  #endBatch(): void {
    const batch = this.#batches.shift()!;
    if (batch.nextOffset < this.#cursor) {
      this.#inherited = undefined;
      this.#floor = 0;
    }
    this.#records = undefined;
    this.#cursor = batch.nextOffset;
    this.#cursorEpoch = batch.leaderEpoch;
    this.#options.batchEnded(batch);
  }
}

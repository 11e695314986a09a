// Bounds the producer state of a broker, and keeps an eviction from turning a retry into a duplicate.
// See docs/formats/segment.md, "Producer eviction".

import { isTransactionalProducerId } from "@varve/model";
import { maxTimestampOf, producerEpochOf, producerIdOf } from "@varve/record";
import type { PartitionProducers, ProducerUsage } from "../producer-usage.ts";
import { none, type Producer } from "./producer.ts";
import { type ProducerRow, ProducerRows } from "./producer-rows.ts";

/** The most producer entries over all partitions of a broker. */
export const brokerProducersMax = 500_000;
/** How long after its last write an evicted producer may retry: the SDK's longest delivery timeout. */
export const evictedRetryWindowMs = 86_400_000;
/**
 * How long after rejecting a possible retry of an evicted producer a partition keeps doing so, for the batches in
 * flight behind it.
 */
const inFlightWindowMs = 60_000;
const rejectedProducersMax = 100;
/**
 * How long a producer must have been idle before its state is evicted under memory pressure. It is Kafka's default
 * delivery timeout.
 */
export const sheddableIdleMs = 120_000;
/**
 * The number of producer entries up to which memory pressure evicts none, because they take too little memory to
 * matter.
 */
export const unsheddableEntries = 10_000;
const rowsPerShed = 5_000;
/** The heap that one producer entry takes, in its partition's map and in the list of tables. */
const entryHeapBytes = 50;

/**
 * The largest producer id, epoch and timestamp among the batches of producers that a partition has evicted. A
 * batch that exceeds any of them cannot be an evicted producer's retry.
 */
export interface EvictedBounds {
  readonly id: number;
  readonly epoch: number;
  readonly timestampMs: number;
}

/** A fixed-size summary of one partition's recently evicted producers. `nowMs` is monotonic. */
export class EvictionGuard {
  #bounds: EvictedBounds | undefined;
  #untilMs = Number.NEGATIVE_INFINITY;
  /**
   * The epochs whose batches were rejected, by producer id. A later batch of such an epoch must not overtake the
   * rejected one.
   */
  #rejected: Map<number, number> | undefined;

  bounds(nowMs: number): EvictedBounds | undefined {
    if (this.#bounds !== undefined && nowMs >= this.#untilMs) this.clear();
    return this.#bounds;
  }

  clear(): void {
    this.#bounds = undefined;
    this.#untilMs = Number.NEGATIVE_INFINITY;
    this.#rejected = undefined;
  }

  add(evicted: EvictedBounds, lastSeenMs: number, nowMs: number): void {
    // The transaction of an evicted producer has ended, so the coordinator rejects its retries.
    if (isTransactionalProducerId(evicted.id) || nowMs - lastSeenMs >= evictedRetryWindowMs) return;
    const { id, epoch, timestampMs } = this.bounds(nowMs) ?? evicted;
    this.#bounds = {
      id: Math.max(id, evicted.id),
      epoch: Math.max(epoch, evicted.epoch),
      timestampMs: Math.max(timestampMs, evicted.timestampMs),
    };
    this.#untilMs = Math.max(this.#untilMs, lastSeenMs + evictedRetryWindowMs);
  }

  /**
   * Whether a batch of an unknown producer must be rejected, because it may be an evicted producer's retry.
   * @param keepsTimestamps false when the log stores its own timestamps, which say nothing about the batch's.
   */
  rejects(batch: Uint8Array, nowMs: number, keepsTimestamps: boolean): boolean {
    const bounds = this.bounds(nowMs);
    if (bounds === undefined) return false;
    const id = producerIdOf(batch, 0);
    const epoch = producerEpochOf(batch, 0);
    if (id > bounds.id || isTransactionalProducerId(id) || epoch > bounds.epoch) return false;
    this.#rejected ??= new Map();
    const rejectedEpoch = this.#rejected.get(id);
    if (rejectedEpoch !== undefined && epoch <= rejectedEpoch) return true;
    if (keepsTimestamps && maxTimestampOf(batch, 0) > bounds.timestampMs) return false;
    if (this.#rejected.size < rejectedProducersMax) {
      this.#rejected.set(id, epoch);
      this.#untilMs = Math.max(this.#untilMs, nowMs + inFlightWindowMs);
    } else this.#bounds = { ...bounds, timestampMs: Number.MAX_SAFE_INTEGER };
    return true;
  }
}

interface Table extends PartitionProducers {
  /** Makes a partition forget a producer. The implementation must call `ProducerBudget.remove`. */
  evict(id: number, nowMs: number): void;
  /** Tells a partition's producer table that a producer's state has moved to another row of the broker-wide store. */
  renumber(id: number, row: number): void;
}

/**
 * Stores the producer state of all partitions on a broker, and limits its number of entries. It evicts entries in
 * second-chance (clock) order, so an append by a known producer only sets a flag.
 */
export class ProducerBudget implements ProducerUsage {
  /** The number of open transactions over all partitions, whose producer tables keep it current. */
  openTransactions = 0;
  readonly entriesMax: number;
  readonly partitions: Set<PartitionProducers> = new Set();
  readonly #rows = new ProducerRows();
  /** For each row of producer state, the partition's table that owns it. */
  readonly #tables: Table[] = [];
  /** The row of producer state at which `shed`, which evicts idle producers, continues its search. */
  #shedRow = 0;

  constructor(entriesMax: number = brokerProducersMax) {
    this.entriesMax = entriesMax;
  }

  get entries(): number {
    return this.#rows.count;
  }

  get heapBytes(): number {
    return this.entries * entryHeapBytes;
  }

  get bufferBytes(): number {
    return this.#rows.bufferBytes;
  }

  /**
   * The most open transactions on the broker. Their producers cannot be evicted, so they may fill only half of the
   * budget.
   */
  get openTransactionsMax(): number {
    return Math.floor(this.entriesMax / 2);
  }

  at(row: number): ProducerRow {
    return this.#rows.at(row);
  }

  /**
   * Stores a copy of a producer's state for a partition, and may first evict other producers.
   * @returns the number of the row that holds the state.
   */
  add(producer: Producer, table: Table): number {
    if (this.entries >= this.entriesMax) this.#evict(producer.lastSeenMs);
    this.partitions.add(table);
    this.#tables.push(table);
    return this.#rows.add(producer);
  }

  /**
   * Frees the row that holds a producer's state. Call once the partition's producer table has forgotten the
   * producer.
   */
  remove(row: number): void {
    if (this.#tables[row]!.size === 0) this.partitions.delete(this.#tables[row]!);
    this.#rows.remove(row);
    const moved = this.#tables.at(-1)!;
    // Unlike an optimized `pop`, this shrinks the array's storage.
    this.#tables.length -= 1;
    if (row === this.entries) return;
    this.#tables[row] = moved;
    moved.renumber(this.at(row).id, row);
  }

  shed(nowMs: number): void {
    for (let visits = 0; visits < rowsPerShed && this.entries > unsheddableEntries; visits++) {
      if (this.#shedRow >= this.entries) this.#shedRow = 0;
      const { id, lastSeenMs, transactionStart } = this.at(this.#shedRow);
      if (transactionStart !== none || nowMs - lastSeenMs < sheddableIdleMs) this.#shedRow += 1;
      else this.#tables[this.#shedRow]!.evict(id, nowMs);
    }
  }

  #evict(nowMs: number): void {
    // Followers cannot reject transactions, so the open ones alone may exceed the target.
    const target = Math.max(Math.floor(this.entriesMax * 0.99), this.openTransactions);
    while (this.entries > target) {
      const row = this.#rows.oldest;
      const entry = this.at(row);
      if (entry.takeHasWritten() || entry.transactionStart !== none) this.#rows.requeue(row);
      else this.#tables[row]!.evict(entry.id, nowMs);
    }
  }
}

// Delivers several records at once, and each key's records in order. Records finish out of order, so a checkpoint
// lists those that are unsent, and a resume repeats no other.

import type { ConsumerRecord } from "@varve/client";
import { detached } from "@varve/client/tooling";
import type { Progress, RejectedRecord, UnsentRecords } from "./checkpoint.ts";
import { Hash } from "./hash.ts";
import { memoryOf } from "./merge-input.ts";
import type { PartitionRange } from "./range.ts";
import { type ConcurrentDelivery, RecordRejection, type Sink } from "./targets/target.ts";

interface DeliveriesOptions extends ConcurrentDelivery {
  readonly sink: Sink;
  /** Whether records may wait here. Those of a paced replay may not, since they would leave in a burst. */
  readonly readsAhead: boolean;
  readonly onDelivered: (record: ConsumerRecord) => void;
}

/** How far a replay reads ahead of a busy key, to find records of other keys. */
const pendingRecordsMax = 1_024;
const pendingBytesMax = 8 * 1024 * 1024;

export class Deliveries {
  readonly #options: DeliveriesOptions;
  readonly #resumed: ReadonlyMap<number, UnsentRecords>;
  /** The records that all runs have set aside. */
  readonly #rejected: RejectedRecord[];
  /** The lane of each record that is waiting, in flight or has failed, in the order of reading. */
  readonly #pending = new Map<ConsumerRecord, number>();
  #pendingBytes = 0;
  /** The lanes with a record in flight. */
  readonly #busy = new Set<number>();
  /** The first failure. No record starts after it. */
  #failure: { readonly error: unknown } | undefined;
  #onSettled: (() => void) | undefined;

  constructor({ unsent = [], rejected = [] }: Progress, options: DeliveriesOptions) {
    this.#options = options;
    this.#resumed = new Map(unsent.map((each) => [each.partition, each]));
    this.#rejected = [...rejected];
  }

  get isEmpty(): boolean {
    return this.#pending.size === 0;
  }

  /** Whether an earlier run has delivered, filtered out or set aside this record, and counted it. */
  wasHandled({ partition, offset }: ConsumerRecord): boolean {
    const resumed = this.#resumed.get(partition);
    return resumed !== undefined && offset < resumed.readUntil && !resumed.offsets.includes(offset);
  }

  /**
   * Resolves once the record is queued, which may be before it is delivered.
   * @throws an earlier record's failure, without queuing this one.
   */
  async add(record: ConsumerRecord): Promise<void> {
    const lane = laneOf(record);
    await this.throwIfFailed();
    while (!this.#hasCapacityFor(lane)) await this.waitForOne();
    this.#pending.set(detached(record), lane);
    this.#pendingBytes += memoryOf(record);
    this.#startWaiting();
  }

  /** Waits until a record in flight has settled, and then acts like `throwIfFailed`. */
  async waitForOne(): Promise<void> {
    if (this.#busy.size > 0) await this.#nextSettled();
    await this.throwIfFailed();
  }

  /** If a record has failed, lets those in flight settle, so that a resume does not repeat them, and throws. */
  async throwIfFailed(): Promise<void> {
    if (this.#failure === undefined) return;
    while (this.#busy.size > 0) await this.#nextSettled();
    throw this.#failure.error;
  }

  /**
   * Returns the progress for a checkpoint.
   * @param unread the offsets that this run has yet to read.
   */
  progress(unread: readonly PartitionRange[]): Pick<Progress, "remaining" | "unsent" | "rejected"> {
    const pending = Map.groupBy(this.#pending.keys(), ({ partition }) => partition);
    const unsent: UnsentRecords[] = [];
    const remaining = unread.map((range) => {
      const { partition, from: next } = range;
      const resumed = this.#resumed.get(partition);
      const offsets: number[] = (pending.get(partition) ?? []).map(({ offset }) => offset);
      offsets.push(...(resumed?.offsets.filter((offset) => offset >= next) ?? []));
      const [from, readUntil] = [Math.min(next, ...offsets), Math.max(next, resumed?.readUntil ?? 0)];
      if (from < readUntil) unsent.push({ partition, readUntil, offsets });
      return { ...range, from };
    });
    return { remaining, unsent, rejected: [...this.#rejected] };
  }

  #nextSettled(): Promise<void> {
    return new Promise((resolve) => {
      this.#onSettled = resolve;
    });
  }

  #hasCapacityFor(lane: number): boolean {
    const { readsAhead, concurrency } = this.#options;
    if (!readsAhead) return this.#busy.size < concurrency && !this.#busy.has(lane);
    return this.#pending.size < pendingRecordsMax && this.#pendingBytes < pendingBytesMax;
  }

  #startWaiting(): void {
    for (const [record, lane] of this.#pending) {
      if (this.#failure !== undefined || this.#busy.size >= this.#options.concurrency) return;
      if (!this.#busy.has(lane)) void this.#deliver(record, lane);
    }
  }

  async #deliver(record: ConsumerRecord, lane: number): Promise<void> {
    this.#busy.add(lane);
    try {
      await this.#options.sink.add(record);
      this.#options.onDelivered(record);
      this.#remove(record);
    } catch (error) {
      const { cause } = Object(error) as Error;
      if (cause instanceof RecordRejection && this.#rejected.length < this.#options.skipRejected) {
        this.#rejected.push({ partition: record.partition, offset: record.offset, status: cause.status });
        this.#remove(record);
      } else this.#failure ??= { error };
    }
    this.#busy.delete(lane);
    this.#startWaiting();
    this.#onSettled?.();
  }

  #remove(record: ConsumerRecord): void {
    this.#pending.delete(record);
    this.#pendingBytes -= memoryOf(record);
  }
}

/**
 * Returns a record's lane, whose records are delivered one at a time: its key, in whichever partition, since a key
 * moves when a topic grows. A record without a key has only its partition's order, so that is its lane.
 */
function laneOf({ key, partition }: ConsumerRecord): number {
  return key === null ? -1 - partition : new Hash().bytes(key).value;
}

// The iterator behind `for await` over a group consumer. An item is finished when the loop asks
// for the next one. `return` cannot tell `break` from an exception, so it finishes nothing.

import { ClusterError, type Offset } from "@varve/model";
import { type Clock, retry } from "@varve/runtime";
import { ProcessingTimeoutError } from "../../base/errors/errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ConsumedBatch } from "../consumer/consumed-batch.ts";
import type { AssignedBatch, Member } from "./member.ts";
import { Watchdog } from "./watchdog.ts";

// Reading the clock for every record slows an empty loop by a sixth. While two readings are less
// than `fastMs` apart, the next `untimedItemsMax` items are delivered without one.
const fastMs = 0.05;
const untimedItemsMax = 7;
/**
 * A fast consumer loop delivers some records without reading the clock. If such a record is still being processed
 * this long after the last clock reading, its `processingTimeoutMs` starts then.
 */
const untimedCheckMs = 100;

/**
 * Defines what a group consumer's iterator yields for each fetched batch: its records one by one, or the whole
 * batch.
 */
export interface Granularity<Item> {
  itemsOf(batch: ConsumedBatch): Iterator<Item>;
  offsetAfter(item: Item): Offset;
}

export const byRecord: Granularity<ConsumerRecord> = {
  itemsOf: (batch) => batch[Symbol.iterator](),
  offsetAfter: ({ offset }) => (offset + 1) as Offset,
};

export const byBatch: Granularity<ConsumedBatch> = {
  itemsOf: (batch) => (batch.byteLength === 0 ? [] : [batch]).values(),
  offsetAfter: ({ nextOffset }) => nextOffset,
};

interface OpenBatch<Item> extends AssignedBatch {
  readonly items: Iterator<Item>;
  readonly seekCount: number;
}

export class GroupLoop<Item extends ConsumerRecord | ConsumedBatch> implements AsyncIterableIterator<Item, undefined> {
  readonly #member: Member;
  readonly #clock: Clock;
  readonly #granularity: Granularity<Item>;
  readonly #commitsAfter: boolean;
  readonly #commitsBefore: boolean;
  readonly #watchdog: Watchdog;
  #open: OpenBatch<Item> | undefined;
  #inHand: Item | undefined;
  #isWaiting = false;
  #hasEnded = false;
  #clockReadMs = Number.NEGATIVE_INFINITY;
  #untimedItemsLeft = 0;
  #isInHandTimed = true;
  #isInHandSlow = false;

  constructor(member: Member, granularity: Granularity<Item>) {
    const { commit = "after" } = member.options;
    this.#member = member;
    this.#clock = member.context.ports.clock;
    this.#granularity = granularity;
    this.#commitsAfter = commit === "after";
    this.#commitsBefore = commit === "before";
    const expired = () => {
      if (!this.#isInHandTimed) {
        this.#readClock();
        return this.#startTimeLimit(true);
      }
      const what = `the loop body for ${this.#open!.partition.name} offset ${granularity.offsetAfter(this.#inHand!) - 1}`;
      member.abandon(new ProcessingTimeoutError(what, member.timeouts.processingTimeoutMs));
    };
    this.#watchdog = new Watchdog(this.#clock, expired, (sinceMs) => this.#reportSlowBody(sinceMs));
    void Promise.allSettled([member.closed]).then(() => this.#watchdog.dispose());
  }

  next(): Promise<IteratorResult<Item, undefined>> {
    // A second call would finish an item that the first caller has not even received.
    if (this.#isWaiting)
      return Promise.reject(
        new ClusterError(
          "INVALID_REQUEST",
          "next() is already pending on this group consumer; use run() for concurrency",
        ),
      );
    this.#putDown(true);
    const value = this.#poll();
    return value === undefined ? this.#wait() : Promise.resolve({ done: false, value });
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    this.#putDown(false);
    this.#member.close();
    // A failure is thrown once, as by a generator: Array.fromAsync calls `return` until it succeeds.
    if (!this.#hasEnded)
      await this.#member.closed.finally(() => {
        this.#hasEnded = true;
      });
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #putDown(isFinished: boolean): void {
    const item = this.#inHand;
    if (item === undefined) return;
    const open = this.#open!;
    this.#inHand = undefined;
    this.#watchdog.stop();
    if (this.#isInHandSlow) this.#member.waits.clear("loop");
    this.#isInHandSlow = false;
    if (isFinished) this.#advance(open, this.#granularity.offsetAfter(item), item.leaderEpoch);
    open.partition.endWork();
  }

  #advance({ partition, seekCount }: OpenBatch<Item>, offset: Offset, leaderEpoch: number | undefined): void {
    if (partition.seekCount !== seekCount) return;
    partition.advance(offset, leaderEpoch);
    if (this.#commitsAfter) partition.storeProgress();
  }

  /**
   * Takes the next record or batch for the application's loop, and starts its time limit. Undefined if the current
   * fetched batch is used up, or it is time to yield to the event loop.
   */
  #poll(): Item | undefined {
    const open = this.#open;
    const isTimed = this.#untimedItemsLeft-- === 0;
    if (isTimed) this.#readClock();
    if (open === undefined || this.#clockReadMs >= this.#member.yieldAtMs) return undefined;
    const item = this.#decode(open);
    if (item === undefined) {
      this.#open = undefined;
      return undefined;
    }
    this.#inHand = item;
    open.partition.beginWork();
    this.#startTimeLimit(isTimed);
    if (this.#commitsBefore) this.#advance(open, this.#granularity.offsetAfter(item), item.leaderEpoch);
    return item;
  }

  #readClock(): void {
    const nowMs = this.#clock.monotonicMs();
    // A clock that has not moved says nothing about the loop's speed.
    const isFast = nowMs > this.#clockReadMs && nowMs < this.#clockReadMs + fastMs;
    this.#untimedItemsLeft = isFast ? untimedItemsMax : 0;
    this.#clockReadMs = nowMs;
  }

  #startTimeLimit(isTimed: boolean): void {
    this.#isInHandTimed = isTimed;
    this.#watchdog.start(this.#clockReadMs, isTimed ? this.#member.timeouts.processingTimeoutMs : untimedCheckMs);
  }

  #reportSlowBody(sinceMs: number): void {
    const item = this.#inHand!;
    const { topic, partition, next } = this.#open!.partition;
    const offset = "offset" in item ? item.offset : next;
    this.#member.waits.set("loop", { error: "the loop body has not finished", topic, partition, offset, sinceMs });
    this.#isInHandSlow = true;
  }

  #decode(open: OpenBatch<Item>): Item | undefined {
    const { batch, partition } = open;
    if (partition.state !== "active" || partition.seekCount !== open.seekCount) return undefined;
    try {
      const { done, value } = open.items.next();
      if (!done) return partition.state === "active" ? value : undefined;
      // Compaction may have removed the last records of the batch.
      this.#advance(open, batch.nextOffset, batch.leaderEpoch);
    } catch (error) {
      this.#member.fail(error);
    }
    return undefined;
  }

  async #wait(): Promise<IteratorResult<Item, undefined>> {
    this.#isWaiting = true;
    try {
      for (;;) {
        if (this.#open !== undefined) await this.#member.yield();
        else if (!(await this.#openNext())) return await this.return();
        // The time spent waiting says nothing about the loop's speed either.
        this.#untimedItemsLeft = 0;
        this.#clockReadMs = Number.NEGATIVE_INFINITY;
        const value = this.#poll();
        if (value !== undefined) return { done: false, value };
      }
    } finally {
      this.#isWaiting = false;
    }
  }

  /**
   * Waits for the member's next batch and starts iterating over it.
   * @returns false if the member is closing.
   */
  async #openNext(): Promise<boolean> {
    const taken = await this.#member.take();
    if (taken === undefined) return false;
    const { batch, partition } = taken;
    if (!this.#member.reader.isCurrent(batch)) return true;
    this.#open = { batch, partition, items: this.#granularity.itemsOf(batch), seekCount: partition.seekCount };
    if (this.#commitsBefore) await this.#commitAhead(taken);
    return true;
  }

  /**
   * For at-most-once delivery (`commit: "before"`): commits the end of a batch before any of it is delivered.
   * Resolves when the commit is acknowledged, or the partition is being revoked.
   */
  async #commitAhead({ batch, partition }: AssignedBatch): Promise<void> {
    const { committer, session } = this.#member.ownership!;
    partition.store({ offset: batch.nextOffset, leaderEpoch: batch.leaderEpoch, metadata: "" });
    const commit = async () => (partition.state === "active" ? committer.commit([partition]) : undefined);
    // The committer keeps a rejected offset queued, and ends the session on any other error.
    await retry(commit, { clock: this.#clock, backoff: session.backoff, shouldRetry: () => true });
  }
}

// Queues fetched batches in arrival order until the application has consumed them. The fetcher
// bounds the queue's size.

import type { ClusterError, Offset } from "@varve/model";
import { ConsumedBatch } from "./consumed-batch.ts";
import type { OffsetAndEpoch, PartitionPosition } from "./position.ts";
import type { ResponseLease } from "./response-lease.ts";

interface BatchDelivery {
  readonly kind: "batch";
  readonly position: PartitionPosition;
  readonly batch: ConsumedBatch;
  readonly held: ResponseLease;
  /** The offset and leader epoch of the last record that was fetched before this batch. */
  readonly fetchedBefore: OffsetAndEpoch | undefined;
  /**
   * Whether this batch continues the previous one. A fetched batch that would decompress to too many bytes is
   * delivered in several parts.
   */
  readonly isLaterPart?: boolean;
}

/**
 * What a consumer hands to the application next for one partition: a fetched batch, or the error that stopped the
 * partition. Nothing follows an error.
 */
export type Delivery =
  | BatchDelivery
  | { readonly kind: "error"; readonly position: PartitionPosition; readonly error: ClusterError };

export type Ending = { readonly kind: "done" } | { readonly kind: "failed"; readonly error: unknown };

interface Waiter {
  readonly resolve: (delivery: Delivery | undefined) => void;
  readonly reject: (error: unknown) => void;
}

export class DeliveryQueue {
  readonly #freed: () => void;
  #deliveries: Delivery[] = [];
  #waiters: Waiter[] = [];
  #ending: Ending | undefined;
  /** The batch that was last handed to the application, until it counts as consumed. */
  #taken: BatchDelivery | undefined;
  /** Whether the partition of the last delivered batch has been repositioned since. */
  #isStale = false;

  /**
   * Creates an empty queue of fetched batches.
   * @param freed called when a batch has been consumed.
   */
  constructor(freed: () => void) {
    this.#freed = freed;
  }

  get isEmpty(): boolean {
    return this.#deliveries.length === 0;
  }

  /**
   * Whether the next queued batch is a further part of a fetched batch that was split to bound its decompressed
   * size.
   */
  get hasLaterPart(): boolean {
    const next = this.#deliveries[0];
    return next?.kind === "batch" && next.isLaterPart === true;
  }

  /** Whether the application is waiting for the next batch. */
  get isAwaited(): boolean {
    return this.#waiters.length > 0;
  }

  /**
   * Queues a fetched batch or a partition's error for the application. A highly compressed batch is queued in
   * several parts, so that decoding one takes bounded memory.
   */
  push(delivery: Delivery): void {
    if (delivery.kind === "error") {
      this.#push(delivery);
      return;
    }
    let { fetchedBefore } = delivery;
    const parts = ConsumedBatch.split(delivery.batch);
    for (const [index, batch] of parts.entries()) {
      if (index > 0) {
        delivery.held.hold();
        fetchedBefore = { offset: (batch.from - 1) as Offset, leaderEpoch: parts[index - 1]!.leaderEpoch! };
      }
      this.#push({ ...delivery, batch, fetchedBefore, isLaterPart: index > 0 });
    }
  }

  #push(delivery: Delivery): void {
    const waiter = this.#waiters.shift();
    if (waiter === undefined) this.#deliveries.push(delivery);
    else waiter.resolve(delivery);
  }

  /**
   * Returns the next batch, or undefined at the end.
   * @throws a partition's error; the consumer's error once the queue has drained; the signal's
   * reason.
   */
  async take(signal: AbortSignal | undefined): Promise<ConsumedBatch | undefined> {
    const delivery = await this.#next(signal);
    if (delivery === undefined) return undefined;
    if (delivery.kind === "error") throw delivery.error;
    // With overlapping calls, a batch counts as consumed as soon as a later one is requested.
    this.releaseTaken();
    this.#taken = delivery;
    this.#isStale = false;
    if (this.isAwaited) this.releaseTaken();
    return delivery.batch;
  }

  /**
   * Returns the consumer's read state for a batch's partition. Undefined unless that batch was the last one
   * delivered and no seek has moved the partition since.
   */
  positionOf(batch: ConsumedBatch): PartitionPosition | undefined {
    return this.#taken?.batch === batch && !this.#isStale ? this.#taken.position : undefined;
  }

  releaseTaken(): void {
    const taken = this.#taken;
    if (taken === undefined) return;
    this.#taken = undefined;
    if (!this.#isStale) taken.position.next = taken.batch.nextOffset;
    free(taken);
    this.#freed();
  }

  /** Discards the queued batches and errors of a partition, because a seek or reset is moving it to another offset. */
  drop(position: PartitionPosition): void {
    if (this.#taken?.position === position) this.#isStale = true;
    this.#dropWaiting(position);
  }

  /**
   * Discards a partition's undelivered batches, and moves its fetch offset back so that they are fetched again. An
   * error queued after them will recur, so it is discarded too. An error with no batch before it is kept.
   */
  rewind(position: PartitionPosition): void {
    const next = this.#deliveries.find((delivery) => delivery.position === position);
    if (next?.kind !== "batch") {
      position.abandonFetch();
      return;
    }
    this.#dropWaiting(position);
    position.restartAt(next.batch.from, next.fetchedBefore);
    position.state = "reading";
  }

  /**
   * Tells the callers that are waiting for a batch that no more will come, by resolving their `take` calls with
   * undefined.
   */
  notifyDone(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const { resolve } of waiters) resolve(undefined);
  }

  /** Ends the queue of fetched batches, normally or with an error. Only the first call has an effect. */
  end(ending: Ending): void {
    if (this.#ending !== undefined) return;
    this.#ending = ending;
    if (ending.kind === "done") {
      this.notifyDone();
      return;
    }
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const { reject } of waiters) reject(ending.error);
  }

  /**
   * Ends the queue of fetched batches, normally or with an error, and discards the batches that are not delivered
   * yet.
   */
  abandon(ending: Ending): void {
    this.#deliveries = [];
    this.end(ending);
  }

  async #next(signal: AbortSignal | undefined): Promise<Delivery | undefined> {
    const delivery = this.#deliveries.shift();
    if (delivery !== undefined) return delivery;
    if (this.#ending?.kind === "failed") throw this.#ending.error;
    if (this.#ending?.kind === "done") return undefined;
    const { promise, resolve, reject } = Promise.withResolvers<Delivery | undefined>();
    const waiter = { resolve, reject };
    const leave = () => {
      // The waiter already has a delivery, which must not be lost.
      if (!this.#waiters.includes(waiter)) return;
      this.#waiters = this.#waiters.filter((other) => other !== waiter);
      reject(signal?.reason);
    };
    this.#waiters.push(waiter);
    signal?.addEventListener("abort", leave, { once: true });
    try {
      return await promise;
    } finally {
      signal?.removeEventListener("abort", leave);
    }
  }

  #dropWaiting(position: PartitionPosition): void {
    const dropped = this.#deliveries.filter((delivery) => delivery.position === position);
    if (dropped.length === 0) return;
    this.#deliveries = this.#deliveries.filter((delivery) => delivery.position !== position);
    for (const delivery of dropped) if (delivery.kind === "batch") free(delivery);
  }
}

function free({ position, batch, held }: BatchDelivery): void {
  position.bufferedBytes -= batch.byteLength;
  held.release();
}

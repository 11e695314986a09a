// Queues fetched batches in arrival order until the application has consumed them. The fetcher
// bounds the queue's size.

import type { ClusterError, Offset } from "@varve/model";
import { ConsumedBatch } from "./consumed-batch.ts";
import type { ResponseLease } from "./fetch-outcomes.ts";
import type { OffsetAndEpoch, PartitionPosition } from "./position.ts";

interface BatchDelivery {
  readonly kind: "batch";
  readonly position: PartitionPosition;
  readonly batch: ConsumedBatch;
  readonly held: ResponseLease;
  /** The offset and leader epoch of the last record that was fetched before this batch. */
  readonly fetchedBefore: OffsetAndEpoch | undefined;
  /** Set on all parts of a split batch but the first. */
  readonly isLaterPart?: boolean;
}

/** A batch, or the error that stopped a partition. An error is that partition's last delivery. */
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
  /** The batch delivered last. */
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

  /** Whether the next delivery continues a split batch. */
  get hasLaterPart(): boolean {
    const next = this.#deliveries[0];
    return next?.kind === "batch" && next.isLaterPart === true;
  }

  /** Whether a `take` is pending. */
  get isAwaited(): boolean {
    return this.#waiters.length > 0;
  }

  /** Queues a highly compressed batch in parts, so that decoding one takes bounded memory. */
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
   * Returns the position of a batch's partition, if that batch was delivered last and the partition has not been
   * repositioned since.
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

  /** Discards the deliveries of a partition that is being repositioned. */
  drop(position: PartitionPosition): void {
    if (this.#taken?.position === position) this.#isStale = true;
    this.#dropWaiting(position);
  }

  /**
   * Discards undelivered batches, to be fetched again. An error queued after them will recur, so it
   * is discarded too. An error on its own is kept.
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

  /** Resolves pending takes with undefined. */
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

  /** Like `end`, but discards queued deliveries. */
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

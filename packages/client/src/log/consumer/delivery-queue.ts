// Queues fetched batches in arrival order until the application has consumed them. A small batch
// joins its partition's last queued one instead. The fetcher bounds the queue's size.

import type { ClusterError, Offset } from "@varve/model";
import { ConsumedBatch } from "./consumed-batch.ts";
import type { PartitionPosition } from "./position.ts";
import { type FetchedBatch, QueuedBatch } from "./queued-batch.ts";

/**
 * What a consumer hands to the application next for one partition: a fetched batch, or the error that stopped the
 * partition. Nothing follows an error.
 */
type Delivery =
  QueuedBatch | { readonly kind: "error"; readonly position: PartitionPosition; readonly error: ClusterError };

export type Ending = { readonly kind: "done" } | { readonly kind: "failed"; readonly error: unknown };

interface Waiter {
  readonly resolve: (delivery: Delivery | undefined) => void;
  readonly reject: (error: unknown) => void;
}

export class DeliveryQueue {
  readonly #freed: () => void;
  readonly #batchBytesMax: number;
  #deliveries: Delivery[] = [];
  /** Each partition's last entry in `#deliveries`. */
  readonly #lastQueued = new Map<PartitionPosition, Delivery>();
  #waiters: Waiter[] = [];
  #ending: Ending | undefined;
  /** The batch that was last handed to the application, until it counts as consumed. */
  #taken: { readonly queued: QueuedBatch; readonly batch: ConsumedBatch } | undefined;
  /** Whether the partition of the last delivered batch has been repositioned since. */
  #isStale = false;

  /**
   * Creates an empty queue of fetched batches.
   * @param batchBytesMax the size up to which batches are merged.
   * @param freed called when a batch has been consumed.
   */
  constructor(batchBytesMax: number, freed: () => void) {
    this.#batchBytesMax = batchBytesMax;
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
   * Queues a fetched batch for the application. A highly compressed batch is queued in several parts, so that
   * decoding one takes bounded memory.
   */
  push(fetched: FetchedBatch): void {
    const last = this.#lastQueued.get(fetched.position);
    if (last?.kind === "batch" && last.append(fetched, this.#batchBytesMax)) return;
    let { fetchedBefore } = fetched;
    const parts = ConsumedBatch.split(fetched.batch);
    for (const [index, batch] of parts.entries()) {
      if (index > 0) {
        fetched.held.hold();
        fetchedBefore = { offset: (batch.from - 1) as Offset, leaderEpoch: parts[index - 1]!.leaderEpoch! };
      }
      this.#push(new QueuedBatch({ ...fetched, batch, fetchedBefore }, index > 0));
    }
  }

  /** Queues the error that has stopped a partition, behind its batches. */
  pushError(position: PartitionPosition, error: ClusterError): void {
    this.#push({ kind: "error", position, error });
  }

  #push(delivery: Delivery): void {
    const waiter = this.#waiters.shift();
    if (waiter !== undefined) return waiter.resolve(delivery);
    this.#deliveries.push(delivery);
    this.#lastQueued.set(delivery.position, delivery);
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
    const batch = delivery.merge();
    this.#taken = { queued: delivery, batch };
    this.#isStale = false;
    if (this.isAwaited) this.releaseTaken();
    return batch;
  }

  /**
   * Returns the consumer's read state for a batch's partition. Undefined unless that batch was the last one
   * delivered and no seek has moved the partition since.
   */
  positionOf(batch: ConsumedBatch): PartitionPosition | undefined {
    return this.#taken?.batch === batch && !this.#isStale ? this.#taken.queued.position : undefined;
  }

  releaseTaken(): void {
    const taken = this.#taken;
    if (taken === undefined) return;
    this.#taken = undefined;
    if (!this.#isStale) taken.queued.position.next = taken.batch.nextOffset;
    taken.queued.free();
    this.#freed();
  }

  /** Discards the queued batches and errors of a partition, because a seek or reset is moving it to another offset. */
  drop(position: PartitionPosition): void {
    if (this.#taken?.queued.position === position) this.#isStale = true;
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
    position.restartAt(next.first.batch.from, next.first.fetchedBefore);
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
    this.#lastQueued.clear();
    this.end(ending);
  }

  async #next(signal: AbortSignal | undefined): Promise<Delivery | undefined> {
    const delivery = this.#deliveries.shift();
    if (delivery !== undefined) {
      if (this.#lastQueued.get(delivery.position) === delivery) this.#lastQueued.delete(delivery.position);
      return delivery;
    }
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
    if (!this.#lastQueued.delete(position)) return;
    const dropped = this.#deliveries.filter((delivery) => delivery.position === position);
    this.#deliveries = this.#deliveries.filter((delivery) => delivery.position !== position);
    for (const delivery of dropped) if (delivery.kind === "batch") delivery.free();
  }
}

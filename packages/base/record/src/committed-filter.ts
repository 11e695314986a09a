// Tells a read-committed reader which batches of one fetch response to drop.

import { attributesOf, baseOffsetOf, isControl, isTransactional, producerIdOf } from "./header.ts";

/** An aborted transaction: the producer's batches from `firstOffset` to its next marker. */
interface AbortedFrom {
  readonly producerId: number;
  readonly firstOffset: number;
}

export class CommittedFilter {
  readonly #aborted: readonly AbortedFrom[];
  #next = 0;
  /** Producers that are inside an aborted transaction. */
  #aborting: Set<number> | undefined;

  /**
   * Creates a filter for one fetch response.
   * @param aborted the response's aborted transactions, by first offset.
   */
  constructor(aborted: readonly AbortedFrom[] = []) {
    this.#aborted = aborted;
  }

  /** The aborted transactions that a new filter needs in order to continue after the batches seen so far. */
  get remaining(): readonly AbortedFrom[] {
    const open = Array.from(this.#aborting ?? [], (producerId) => ({ producerId, firstOffset: 0 }));
    return [...open, ...this.#aborted.slice(this.#next)];
  }

  /**
   * Whether the batch at `at` is a control batch or aborted data. Call it for every batch of the
   * response, in order.
   */
  drops(bytes: Uint8Array, at: number): boolean {
    const attributes = attributesOf(bytes, at);
    if (!isTransactional(attributes) || this.#aborted.length === 0) return isControl(attributes);
    this.#aborting ??= new Set();
    const offset = baseOffsetOf(bytes, at);
    for (; this.#next < this.#aborted.length && this.#aborted[this.#next]!.firstOffset <= offset; this.#next++) {
      this.#aborting.add(this.#aborted[this.#next]!.producerId);
    }
    if (!isControl(attributes)) return this.#aborting.has(producerIdOf(bytes, at));
    this.#aborting.delete(producerIdOf(bytes, at));
    return true;
  }
}

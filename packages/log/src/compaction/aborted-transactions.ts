// Collects the offset ranges of aborted transactions from batches and their markers.

import type { Compression } from "@varve/model";
import { attributesOf, baseOffsetOf, isControl, isTransactional, producerIdOf, readControlBatch } from "@varve/record";

export class AbortedTransactions {
  /** First offset of each producer's open transaction. */
  readonly #open = new Map<number, number>();
  readonly #aborted = new Map<number, { readonly first: number; readonly marker: number }[]>();

  /** Takes batches in offset order. */
  add(batch: Uint8Array, compression: Compression): void {
    const attributes = attributesOf(batch, 0);
    if (!isTransactional(attributes)) return;
    const id = producerIdOf(batch, 0);
    const offset = baseOffsetOf(batch, 0);
    const first = this.#open.get(id);
    if (!isControl(attributes)) return void this.#open.set(id, first ?? offset);
    this.#open.delete(id);
    if (first === undefined || readControlBatch(batch, 0, compression)[0]?.type !== "ABORT") return;
    const ranges = this.#aborted.get(id) ?? [];
    ranges.push({ first, marker: offset });
    this.#aborted.set(id, ranges);
  }

  /** Whether `batch` holds data of an aborted transaction. */
  includes(batch: Uint8Array): boolean {
    if (!isTransactional(attributesOf(batch, 0))) return false;
    const offset = baseOffsetOf(batch, 0);
    return this.#aborted.get(producerIdOf(batch, 0))?.some(({ first, marker }) => first <= offset && offset < marker) ?? false;
  }
}

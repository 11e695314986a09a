// What a partition leader knows about a transactional producer beyond its log: which transaction the
// coordinator has verified, and which one a marker has ended. It lasts for one leader epoch, because
// markers name that epoch and a new leader verifies again.

import type { TransactionStamp } from "@varve/api";
import type { Offset } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";

export interface ProducerGuard {
  verified: (TransactionStamp & { readonly transactionalId: string; readonly producerEpoch: number }) | undefined;
  /** The transaction that the producer's last appended marker ended, and the offset after that marker. */
  ended: (TransactionStamp & { readonly endOffset: Offset }) | undefined;
  /** The lowest sequence that the producer has sent in an epoch, kept while the log does not know the producer. */
  first: { readonly producerEpoch: number; readonly sequence: number } | undefined;
  /**
   * Resolves when the producer's batches that wait for a transaction's verification have proceeded. Undefined if
   * there are none.
   */
  queue: Promise<void> | undefined;
  /** Whether this producer's state was used since the last periodic removal of idle producers. */
  isRecent: boolean;
}

/**
 * Once a partition tracks more transactional producers than this, it forgets at once each producer whose
 * transaction no coordinator has verified.
 */
const unconfirmedGuardsMax = 100;

export function isAfter(one: TransactionStamp, other: TransactionStamp | undefined): boolean {
  return (
    other === undefined ||
    (one.coordinatorEpoch - other.coordinatorEpoch || one.transactionNumber - other.transactionNumber) > 0
  );
}

export class ProducerGuards {
  readonly #guards = new WeakMap<Leadership, Map<number, ProducerGuard>>();

  of(leadership: Leadership, producerId: number): ProducerGuard {
    const guards = this.#guards.get(leadership) ?? new Map<number, ProducerGuard>();
    this.#guards.set(leadership, guards);
    let guard = guards.get(producerId);
    if (guard === undefined) {
      guard = { verified: undefined, ended: undefined, first: undefined, queue: undefined, isRecent: true };
      guards.set(producerId, guard);
    }
    guard.isRecent = true;
    return guard;
  }

  /**
   * Forgets a producer whose transaction failed verification, if the partition tracks many. This keeps made-up
   * producer ids from taking memory until the next periodic cleanup.
   */
  release(leadership: Leadership, producerId: number): void {
    const guards = this.#guards.get(leadership);
    if (guards === undefined || guards.size <= unconfirmedGuardsMax) return;
    const guard = guards.get(producerId);
    if ((guard?.verified ?? guard?.ended ?? guard?.queue) === undefined) guards.delete(producerId);
  }

  /** Forgets idle producers without an open transaction. A late marker then has nothing to end. */
  sweep({ log }: Partition, leadership: Leadership): void {
    const guards = this.#guards.get(leadership);
    for (const [producerId, guard] of guards ?? []) {
      const isInUse =
        guard.isRecent || guard.queue !== undefined || (log.producer(producerId)?.transactionStart ?? -1) >= 0;
      if (!isInUse) guards?.delete(producerId);
      guard.isRecent = false;
    }
  }
}

// What a partition leader knows about a transactional producer beyond its log: which transaction the
// coordinator has verified, and which one a marker has ended. It lasts for one leader epoch, because
// markers name that epoch and a new leader verifies again.

import type { TransactionStamp } from "@varve/api";
import type { Offset } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";

export interface ProducerGuard {
  verified: (TransactionStamp & { readonly transactionalId: string; readonly producerEpoch: number }) | undefined;
  /** Of the last marker appended. */
  ended: (TransactionStamp & { readonly endOffset: Offset }) | undefined;
  /** The lowest sequence sent in an epoch, while the log does not know the producer. */
  first: { readonly producerEpoch: number; readonly sequence: number } | undefined;
  /** Resolves when the batches that wait for a verification have gone on. Undefined if there are none. */
  queue: Promise<void> | undefined;
  /** Set by each use and cleared by each sweep. */
  isRecent: boolean;
}

/** Beyond this many guards in a partition, one that a coordinator never confirmed is dropped at once. */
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

  /** Call after a failed verification. Keeps made-up producer ids from taking memory until a sweep. */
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

// The transactional ids of one partition of the transaction topic. Each record holds an id's whole
// state, so replay needs only the last one.

import type { ProducerIdentity, TransactionOutcome, TransactionState } from "@varve/api";
import type { PartitionId } from "@varve/model";

/** The largest epoch that a batch can hold. Only markers use it; a producer gets a new id instead. */
export const exhaustedEpoch = 32_767;

/** A transaction whose markers are not all written. */
export interface ActiveTransaction {
  /** The producer id and epoch in the transaction's batches. */
  readonly writer: ProducerIdentity;
  readonly startTimeMs: number;
  readonly partitions: readonly PartitionId[];
  /** The partitions that only an inherited {@link Reservation} has added. This is not stored. */
  readonly assumed?: readonly PartitionId[] | undefined;
}

export type Phase =
  | { readonly state: "Empty" | "CompleteCommit" | "CompleteAbort" }
  | (ActiveTransaction & { readonly state: "Ongoing" })
  | (ActiveTransaction & { readonly state: "PrepareCommit" | "PrepareAbort"; readonly markerEpoch: number });

/** The last transaction that a client ended, kept to respond to a retry. */
export interface EndedTransaction {
  readonly writer: ProducerIdentity;
  readonly outcome: TransactionOutcome;
  readonly response: ProducerIdentity;
}

/**
 * The partitions that a producer's current epoch may have written to, although its stored transaction lacks them.
 *
 * A partition without a marker would keep a transaction open, or lose its part of a commit. So a coordinator
 * normally stores a partition before it admits a write to it. A commit saves the next transaction that wait by
 * reserving the partitions that it will probably use.
 *
 * - *Own*: this coordinator made it, and knows which partitions were used. Only those get markers.
 * - *Inherited*: it was loaded from the log. Any of its partitions may have been used, also by a deposed coordinator
 *   that still runs, so all get markers unless the producer says which it has used. The transaction begins only once
 *   the producer or a partition leader asks about it, since its timeout would otherwise fence an idle producer.
 */
export type Reservation =
  | { readonly kind: "own"; readonly partitions: readonly PartitionId[]; readonly sinceMs: number }
  | { readonly kind: "inherited"; readonly partitions: readonly PartitionId[] };

export interface TransactionEntry {
  readonly producer: ProducerIdentity;
  /** The same client's producer id and epoch before the last epoch bump, which it may not have learned of (KIP-360). */
  readonly previous: ProducerIdentity | undefined;
  /** The random key of the client that took the transactional id last; see `InitTransactionsRequest`. */
  readonly producerKey: string | undefined;
  readonly timeoutMs: number;
  readonly updateTimeMs: number;
  /** The number of this id's latest transaction. */
  readonly transactionNumber: number;
  readonly phase: Phase;
  readonly ended: EndedTransaction | undefined;
  /** The reservation for the epoch of `producer`. A change of that epoch must drop or replace it. */
  readonly reservation?: Reservation | undefined;
}

/** A record of the transaction topic. An undefined value is a tombstone. */
export interface TransactionRecord {
  readonly transactionalId: string;
  readonly value: TransactionEntry | undefined;
}

export interface Transactions {
  readonly entries: Map<string, TransactionEntry>;
  /** The transactional ids with an active transaction, by the producer id in its batches. */
  readonly active: Map<number, string>;
  /** The transactional ids with an inherited {@link Reservation}, by their current producer id. */
  readonly inherited: Map<number, string>;
  /** The transactional ids without an active transaction, least recently written first. */
  readonly idle: Set<string>;
  /** The estimated heap of all transactional ids together. */
  heapBytes: number;
  /** The number of partitions in all active transactions. */
  partitionCount: number;
}

const entryHeapBytes = 800;
const partitionHeapBytes = 100;

/** The estimated heap of one transactional id, for the memory budget. */
export function heapBytesOf(transactionalId: string, entry: TransactionEntry | undefined): number {
  if (entry === undefined) return 0;
  // `entries` and `idle` may each hold their own copy of the id.
  const textBytes = 2 * transactionalId.length + (entry.producerKey?.length ?? 0);
  const partitionCount = partitionCountOf(entry) + (entry.reservation?.partitions.length ?? 0);
  return entryHeapBytes + textBytes + partitionCount * partitionHeapBytes;
}

export function partitionCountOf(entry: TransactionEntry | undefined): number {
  return activeOf(entry)?.partitions.length ?? 0;
}

export function initial(): Transactions {
  return {
    entries: new Map(),
    active: new Map(),
    inherited: new Map(),
    idle: new Set(),
    heapBytes: 0,
    partitionCount: 0,
  };
}

export function replay(state: Transactions, { transactionalId, value }: TransactionRecord): void {
  const { entries, active, inherited, idle } = state;
  const replaced = entries.get(transactionalId);
  state.heapBytes += heapBytesOf(transactionalId, value) - heapBytesOf(transactionalId, replaced);
  state.partitionCount += partitionCountOf(value) - partitionCountOf(replaced);
  const before = activeOf(replaced);
  if (before !== undefined) active.delete(before.writer.producerId);
  if (replaced?.reservation?.kind === "inherited") inherited.delete(replaced.producer.producerId);
  if (value?.reservation?.kind === "inherited") inherited.set(value.producer.producerId, transactionalId);
  if (value === undefined) entries.delete(transactionalId);
  else entries.set(transactionalId, value);
  const after = activeOf(value);
  idle.delete(transactionalId);
  if (after !== undefined) active.set(after.writer.producerId, transactionalId);
  else if (value !== undefined) idle.add(transactionalId);
}

export function activeOf(
  entry: TransactionEntry | undefined,
): (ActiveTransaction & { readonly state: TransactionState }) | undefined {
  return entry !== undefined && "writer" in entry.phase ? entry.phase : undefined;
}

/** Whether a transaction's outcome is decided, and its markers are due. */
export function isCompleting(phase: Phase): phase is Extract<Phase, { markerEpoch: number }> {
  return "markerEpoch" in phase;
}

export function isSameProducer(one: ProducerIdentity | undefined, other: ProducerIdentity): boolean {
  return one?.producerId === other.producerId && one.producerEpoch === other.producerEpoch;
}

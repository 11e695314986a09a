// The inputs and result of a decision about one transactional id, and the checks that all share.

import type { ProducerIdentity, TransactionalProducer } from "@varve/api";
import { ClusterError } from "@varve/model";
import { exhaustedEpoch, isCompleting, isSameProducer, type TransactionEntry } from "../state.ts";

export interface DecisionContext {
  /** The current Unix time in milliseconds. */
  readonly nowMs: number;
  /** An unused producer id. It is set if `mayNeedProducerId` is true for the transactional id's entry. */
  readonly spareProducerId: number | undefined;
}

export interface Transition<Response> {
  /** The transactional id's entry after the decision, which is the same object if nothing changed. */
  readonly entry: TransactionEntry;
  readonly response: Response;
}

export function mayNeedProducerId(entry: TransactionEntry | undefined): boolean {
  return entry === undefined || entry.producer.producerEpoch >= exhaustedEpoch - 1;
}

export function newProducer({ spareProducerId }: DecisionContext): ProducerIdentity {
  if (spareProducerId === undefined)
    throw new ClusterError("COORDINATOR_NOT_AVAILABLE", "the coordinator has no producer id yet");
  return { producerId: spareProducerId, producerEpoch: 0 };
}

/** Returns `producer` itself, or a new producer id if its epochs are used up. */
export function usable(producer: ProducerIdentity, context: DecisionContext): ProducerIdentity {
  return producer.producerEpoch < exhaustedEpoch ? producer : newProducer(context);
}

export function bumped({ producerId, producerEpoch }: ProducerIdentity): ProducerIdentity {
  return { producerId, producerEpoch: producerEpoch + 1 };
}

export function isCurrent({ producer }: TransactionEntry, sender: ProducerIdentity): boolean {
  return isSameProducer(producer, sender) && producer.producerEpoch < exhaustedEpoch;
}

/**
 * Checks that the sender is the transactional id's current producer.
 * @throws {ClusterError} INVALID_PRODUCER_ID_MAPPING, INVALID_PRODUCER_EPOCH, PRODUCER_FENCED
 */
export function requireCurrent(entry: TransactionEntry | undefined, sender: TransactionalProducer): TransactionEntry {
  if (entry !== undefined && isCurrent(entry, sender)) return entry;
  const id = JSON.stringify(sender.transactionalId);
  if (isSameProducer(entry?.previous, sender)) {
    const message = `epoch ${sender.producerEpoch} of transactional id ${id} is over; did its transaction time out?`;
    throw new ClusterError("INVALID_PRODUCER_EPOCH", message);
  }
  if (entry?.producer.producerId === sender.producerId) throw fenced(sender.transactionalId);
  throw new ClusterError(
    "INVALID_PRODUCER_ID_MAPPING",
    `transactional id ${id} does not have producer id ${sender.producerId}`,
  );
}

export function fenced(transactionalId: string): ClusterError {
  return new ClusterError(
    "PRODUCER_FENCED",
    `a newer producer uses transactional id ${JSON.stringify(transactionalId)}`,
  );
}

/**
 * Checks that the previous transaction's markers are all written.
 * @throws {ClusterError} CONCURRENT_TRANSACTIONS
 */
export function requireNotCompleting(entry: TransactionEntry | undefined): void {
  if (entry === undefined || !isCompleting(entry.phase)) return;
  throw new ClusterError("CONCURRENT_TRANSACTIONS", "the previous transaction's markers are still being written");
}

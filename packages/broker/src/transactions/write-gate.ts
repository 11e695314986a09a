// Admits a transactional batch only after the coordinator has confirmed that its transaction is open
// and includes the partition (KIP-890). Otherwise a late batch could open a transaction that never ends.

import type { Outcome, TransactionalWrite, TransactionStamp } from "@varve/api";
import type { Failure } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { baseSequenceOf, producerEpochOf, producerIdOf } from "@varve/record";
import type { MarkerWriter } from "./marker-writer.ts";
import { isAfter, type ProducerGuard, type ProducerGuards } from "./producer-guards.ts";
import type { TransactionPeers } from "./transaction-peers.ts";

export interface GatedBatch {
  readonly partition: Partition;
  readonly leadership: Leadership;
  readonly batch: Uint8Array;
  /**
   * Continues the write, or fails it, after its transaction's verification. Called once, in the order of the
   * producer's batches for the partition.
   */
  proceed(failure: Failure | undefined): void;
}

/**
 * The error for a transactional write that could not be verified. Every Kafka client retries after this code, and
 * takes it to mean that nothing was stored.
 */
const retryCode = "NOT_ENOUGH_REPLICAS";

export class WriteGate {
  readonly #guards: ProducerGuards;
  readonly #peers: TransactionPeers;
  readonly #markers: MarkerWriter;

  constructor(guards: ProducerGuards, peers: TransactionPeers, markers: MarkerWriter) {
    this.#guards = guards;
    this.#peers = peers;
    this.#markers = markers;
  }

  /**
   * Verifies the transaction of one request's batches, which share a producer id and epoch. Batches that are
   * verified already proceed at once.
   */
  admit(transaction: TransactionalWrite, batches: readonly GatedBatch[]): void {
    const producerId = producerIdOf(batches[0]!.batch, 0);
    const producerEpoch = producerEpochOf(batches[0]!.batch, 0);
    const { transactionalId, protocol } = transaction;
    const unverified = new Set(
      batches.filter(
        ({ partition, leadership }) =>
          !this.#isVerified(partition, leadership, transactionalId, producerId, producerEpoch),
      ),
    );
    const partitions = [...unverified].map(({ partition }) => partition.id);
    const verification =
      unverified.size > 0 && this.#peers.verify({ transactionalId, protocol, producerId, producerEpoch, partitions });
    for (const gated of batches) {
      const guard = this.#guards.of(gated.leadership, producerId);
      if (verification && unverified.has(gated)) {
        const sequence = baseSequenceOf(gated.batch, 0);
        if (guard.first?.producerEpoch !== producerEpoch || sequence < guard.first.sequence)
          guard.first = { producerEpoch, sequence };
        enqueue(guard, verification, (outcome) => gated.proceed(this.#accept(gated, guard, transactionalId, outcome)));
      } else if (guard.queue === undefined) {
        gated.proceed(undefined);
      } else {
        enqueue(guard, undefined, () => gated.proceed(undefined));
      }
    }
  }

  /**
   * Returns an error if a batch's transaction is no longer verified. Call just before the append, since a marker
   * or an election may have voided the verification.
   */
  check(
    partition: Partition,
    leadership: Leadership,
    transaction: TransactionalWrite,
    batch: Uint8Array,
  ): Failure | undefined {
    const producerId = producerIdOf(batch, 0);
    if (!this.#isVerified(partition, leadership, transaction.transactionalId, producerId, producerEpochOf(batch, 0))) {
      return {
        code: retryCode,
        message: "the transaction or its coordinator changed while the write was being verified",
      };
    }
    if (partition.log.producer(producerId) !== undefined) return undefined;
    // The log lets an unknown producer start anywhere, but an earlier batch may have failed verification.
    const expected = transaction.protocol === 2 ? 0 : this.#guards.of(leadership, producerId).first?.sequence;
    const sequence = baseSequenceOf(batch, 0);
    if (expected === undefined || sequence <= expected) return undefined;
    return {
      code: "OUT_OF_ORDER_SEQUENCE_NUMBER",
      message: `producer ${producerId} sends sequence ${sequence} before ${expected}`,
    };
  }

  #isVerified(
    { log }: Partition,
    leadership: Leadership,
    transactionalId: string,
    producerId: number,
    producerEpoch: number,
  ): boolean {
    const { verified, ended } = this.#guards.of(leadership, producerId);
    if (
      verified?.producerEpoch !== producerEpoch ||
      verified.transactionalId !== transactionalId ||
      !isAfter(verified, ended)
    )
      return false;
    const producer = log.producer(producerId);
    if (producer === undefined) return true;
    // A marker from a later coordinator shows that the verification came from a deposed one.
    return (
      verified.coordinatorEpoch >= producer.coordinatorEpoch &&
      (producer.transactionStart < 0 || producer.epoch >= producerEpoch)
    );
  }

  #accept(
    gated: GatedBatch,
    guard: ProducerGuard,
    transactionalId: string,
    outcome: Outcome<TransactionStamp>,
  ): Failure | undefined {
    const { partition, leadership, batch } = gated;
    const producerId = producerIdOf(batch, 0);
    if (outcome.kind === "failed") {
      this.#guards.release(leadership, producerId);
      const { code, message } = outcome.failure;
      // Kafka clients expect neither of these codes in a Produce response.
      return {
        code:
          code === "COORDINATOR_NOT_AVAILABLE"
            ? retryCode
            : code === "PRODUCER_FENCED"
              ? "INVALID_PRODUCER_EPOCH"
              : code,
        message,
      };
    }
    const producerEpoch = producerEpochOf(batch, 0);
    if (isAfter(outcome.value, guard.verified)) guard.verified = { ...outcome.value, transactionalId, producerEpoch };
    // The coordinator has completed the transactions of earlier epochs, so an open one has lost its marker.
    const isOrphan = () => {
      const producer = partition.log.producer(producerId);
      return producer !== undefined && producer.transactionStart >= 0 && producer.epoch < producerEpoch;
    };
    if (isOrphan()) this.#markers.abortOrphan(partition, leadership, producerId, isOrphan);
    return undefined;
  }
}

/**
 * Runs `step` once `ready` has resolved and the same producer's earlier steps in this partition have run, which
 * keeps its batches in order.
 */
function enqueue<Value>(guard: ProducerGuard, ready: Promise<Value> | Value, step: (value: Value) => void): void {
  const queue: Promise<void> = Promise.all([ready, guard.queue]).then(([value]) => {
    if (guard.queue === queue) guard.queue = undefined;
    step(value);
  });
  guard.queue = queue;
}

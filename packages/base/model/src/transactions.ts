// The producer ids of transactions. They have a range of their own, for two reasons: release 0.1
// stored transactional batches that no coordinator can end, and a partition leader must find the
// coordinator of an open transaction from the log alone.

import { ClusterError } from "./errors.ts";

/** Characters in a transactional id. */
export const transactionalIdLengthMax = 255;
/** Partitions of the transaction topic: a producer id has 8 bits for one. */
export const transactionPartitionsMax = 256;

const rangeStart = 0x15_a000_0000_0000;
const rangeLength = 2 ** 44;

/** A transactional producer id has room for this many ids from the controller. */
export const allocatedProducerIdsMax: number = rangeLength / transactionPartitionsMax;
/** Lies between the producer ids of a cluster and those of its restore or mirror, since the cluster issues more meanwhile. */
export const producerIdMargin: number = 2 ** 24;
/** Far more ids than a controller ever allocates, times `transactionPartitionsMax`. */
const generationLength = 2 ** 40;

/** @param allocatedId from the controller. */
export function transactionalProducerId(allocatedId: number, coordinatorPartition: number): number {
  return rangeStart + allocatedId * transactionPartitionsMax + coordinatorPartition;
}

/** Transactional batches of other producers count as committed, unless `holdsKafkaTransactions`. */
export function isTransactionalProducerId(producerId: number): boolean {
  return producerId >= rangeStart && producerId < rangeStart + rangeLength;
}

/** An id of the same kind that no cluster issues, for batches that are copied into a cluster with other producers. */
export function retiredProducerId(producerId: number): number {
  const moved = producerId + generationLength;
  const wraps = isTransactionalProducerId(producerId) && !isTransactionalProducerId(moved);
  return wraps ? moved - rangeLength + generationLength : moved;
}

/** The partition of the transaction topic that issued a transactional producer id. */
export function coordinatorPartitionOf(producerId: number): number {
  return producerId % transactionPartitionsMax;
}

/** @throws {ClusterError} INVALID_REQUEST */
export function validateTransactionalId(id: string): void {
  if (id.length === 0 || id.length > transactionalIdLengthMax) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `a transactional id has 1 to ${transactionalIdLengthMax} characters, not ${id.length}`,
    );
  }
  if (/[\p{Cc}\p{Cs}]/u.test(id)) {
    throw new ClusterError(
      "INVALID_REQUEST",
      "a transactional id cannot contain control characters or unpaired surrogates",
    );
  }
}

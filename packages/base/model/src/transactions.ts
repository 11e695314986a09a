// The producer ids of transactions. They have a range of their own, for two reasons: release 0.1
// stored transactional batches that no coordinator can end, and a partition leader must find the
// coordinator of an open transaction from the log alone.

import { validateId } from "./groups.ts";

/** The most characters in a transactional id. */
export const transactionalIdLengthMax = 255;
/** The most partitions of the transaction topic, since a producer id has 8 bits for the partition. */
export const transactionPartitionsMax = 256;

const rangeStart = 0x15_a000_0000_0000;
const rangeLength = 2 ** 44;

/** How many different controller-allocated ids fit in the range of transactional producer ids. */
export const allocatedProducerIdsMax: number = rangeLength / transactionPartitionsMax;
/**
 * The gap that a restored or mirrored cluster leaves above the original cluster's producer ids, since the original
 * issues more meanwhile.
 */
export const producerIdMargin: number = 2 ** 24;
/**
 * The amount by which `retiredProducerId` shifts a producer id to get one that no cluster issues. It is far more
 * than a controller ever allocates, times `transactionPartitionsMax`.
 */
const generationLength = 2 ** 40;

/**
 * Builds a transactional producer id from an id that the controller has allocated, and the coordinator's partition
 * of the transaction topic.
 */
export function transactionalProducerId(allocatedId: number, coordinatorPartition: number): number {
  return rangeStart + allocatedId * transactionPartitionsMax + coordinatorPartition;
}

/**
 * Whether a producer id is in the range that transaction coordinators issue. Transactional batches with other ids
 * count as committed, except in a topic mirrored from Kafka.
 */
export function isTransactionalProducerId(producerId: number): boolean {
  return producerId >= rangeStart && producerId < rangeStart + rangeLength;
}

/**
 * Maps a producer id to one of the same kind that no cluster issues. Batches that are copied into a cluster with
 * other producers get such ids, to avoid collisions.
 */
export function retiredProducerId(producerId: number): number {
  const moved = producerId + generationLength;
  const wraps = isTransactionalProducerId(producerId) && !isTransactionalProducerId(moved);
  return wraps ? moved - rangeLength + generationLength : moved;
}

/** The partition of the transaction topic that issued a transactional producer id. */
export function coordinatorPartitionOf(producerId: number): number {
  return producerId % transactionPartitionsMax;
}

/**
 * Checks a transactional id's length and characters.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function validateTransactionalId(id: string): void {
  validateId("INVALID_REQUEST", "a transactional id", id, transactionalIdLengthMax);
}

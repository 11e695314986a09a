// The limits of the topics and queues of SQS, Pub/Sub and Pulsar.
// docs/reference/limits.md lists those that a user can reach.

/** The most characters in the name of an SQS, Pub/Sub or Pulsar queue or topic. */
export const namedLengthMax = 1_000;
/** The most jobs of one partition that can be locked at once, unless the protocol sets another limit. */
export const namedLocksMax = 120_000;
/**
 * How long a named queue's creation, change or deletion may stay unfinished before any node with its protocol
 * completes it.
 */
export const unfinishedChangeMs = 30_000;

// The limits of the topics and queues of SQS, Pub/Sub and Pulsar.
// docs/reference/limits.md lists those that a user can reach.

/** Characters of an entry's name. */
export const namedLengthMax = 1_000;
/** Jobs of one partition that can be locked at once, unless the protocol sets another limit. */
export const namedLocksMax = 120_000;
/** A creation, change or deletion that is unfinished after this long is completed by any node with its protocol. */
export const unfinishedChangeMs = 30_000;

// The limits of exclusive and reply queues.

/**
 * The most waiting messages of one exclusive queue whose positions are in memory. Priorities, selectors,
 * delays and browsers see only these. Later ones are found by reading the log again.
 */
export const exclusiveWindowMax = 100_000;
/** The most unacknowledged messages of one exclusive queue. */
export const exclusiveUnsettledMax = 100_000;
/**
 * The number of messages that a node tracks in memory for all exclusive queues before it lowers each queue's
 * limits.
 */
export const exclusivePositionsMax = 500_000;
/**
 * An exclusive queue's limit on indexed messages, and on unacknowledged messages, while its node is at
 * `exclusivePositionsMax`.
 */
export const exclusiveWindowUnderPressure = 256;

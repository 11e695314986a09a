// Bounds on the state that clients can create in a transaction coordinator.

/**
 * Transactional ids in one partition of the transaction topic. A further one evicts the longest
 * idle id without a transaction.
 */
export const transactionalIdsPerShardMax = 50_000;
/** Partitions that one transaction writes to. Adding one rewrites the whole list. */
export const transactionPartitionCountMax = 10_000;
export const transactionsPerPageMax = 1_000;
/** How long a request waits for the previous transaction's markers before CONCURRENT_TRANSACTIONS. */
export const completionWaitMsMax = 1_000;

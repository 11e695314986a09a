// Bounds on the state that clients can create in a transaction coordinator.

/**
 * The most transactional ids in one partition of the transaction topic. A further one evicts the longest idle id
 * without a transaction.
 */
export const transactionalIdsPerShardMax = 50_000;
/** The most partitions that one transaction may write to. Adding one rewrites the whole list. */
export const transactionPartitionCountMax = 10_000;
export const transactionsPerPageMax = 1_000;
/** How long a request waits for the previous transaction's markers before CONCURRENT_TRANSACTIONS. */
export const completionWaitMsMax = 1_000;
/** The most partitions that are reserved for a producer's next transaction. */
export const reservedPartitionCountMax = 32;
/** How long a reservation gathers partitions, and how long an idle producer keeps it. */
export const reservationMs = 5_000;

// Bounds on the state that queues keep. A shard is one partition of the queue topic.

export const queuesPerShardMax = 10_000;
/** The most queue partitions that one coordinator shard stores state for, summed over its groups. */
export const queuePartitionsPerShardMax = 50_000;
/**
 * The most bytes of queue state in one coordinator shard. Above it, only queue partitions with little
 * state (up to `guaranteedBlocks` blocks) may store more.
 */
export const queueShardBytesMax = 67_108_864;
/**
 * How many blocks of state a queue partition may store even when its coordinator is full, so that the
 * queue keeps moving. A block holds the unfinished jobs among 256 consecutive offsets.
 */
export const guaranteedBlocks = 64;
export const queuesPerPageMax = 1_000;
/** The most memory, approximately, that one coordinator shard uses to list the members of its groups. */
export const queueMemberBytesMax = 8_388_608;
export const queueMemberIdLengthMax = 255;
export const queueHeartbeatIntervalMs = 3_000;
/** How long a queue's coordinator lists a member after the member's last heartbeat. */
export const queueSessionTimeoutMs = 15_000;

/**
 * How long a leader may deliver new jobs without first storing their locks, counted from when it sent
 * its last successful write to the coordinator. Only a write reveals that another leader has taken
 * over, so this bounds how long a deposed leader can go on delivering.
 */
export const reservationLeaseMs = 2_000;

/** The most jobs that one call moves between indexes or drops, so that no call blocks the event loop for long. */
export const stepJobs = 4_096;
/**
 * How many packed jobs a partition may have before further ones get their ledger entries only when they
 * are due. An entry takes several times the memory of a packed job.
 */
export const registeredDelayedJobsMax = 100_000;

/** The most unfinished jobs that a leader keeps per group and partition. At the limit it reads no more records. */
export const trackedJobsMax = 2_000_000;
/**
 * A queue that is ordered by key stops reading its log when this many jobs wait for earlier jobs, and
 * they belong to at least `hotKeysMax` different record keys. That many keys can keep many workers
 * busy, so reading on would only cost memory.
 */
export const blockedJobsMax = 100_000;
export const hotKeysMax = 16;
/** The most characters of error messages that a partition keeps for jobs that wait for their dead letters. */
export const deadCauseCharactersMax = 1_000_000;
/** The most characters of stack traces that a partition keeps for jobs that wait for their dead letters. */
export const deadStackCharactersMax = 4_000_000;
/** The most deliveries that a partition remembers for its rate limit per key. At the limit, all its jobs wait. */
export const keyWindowDeliveriesMax = 1_000_000;

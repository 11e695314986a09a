// Bounds on the state that queues keep. A shard is one partition of the queue topic.

export const queuesPerShardMax = 10_000;
/** Partitions that the groups of one shard read, in total. */
export const queuePartitionsPerShardMax = 50_000;
/** Stored state of one shard. Above it, only partitions within `guaranteedBlocks` may grow. */
export const queueShardBytesMax = 67_108_864;
/** Blocks that a partition may have even in a full shard, so that its queue keeps moving. */
export const guaranteedBlocks = 64;
export const queuesPerPageMax = 1_000;
/** Approximate memory for the members of one shard. */
export const queueMemberBytesMax = 8_388_608;
export const queueMemberIdLengthMax = 255;
export const queueHeartbeatIntervalMs = 3_000;
/** A member is listed for this long after its last heartbeat. */
export const queueSessionTimeoutMs = 15_000;

/** A leader uses a reservation for this long after it sent the write that stored it. */
export const reservationLeaseMs = 2_000;

/** Unfinished jobs that a leader tracks per group and partition. At the limit it stops reading ahead. */
export const trackedJobsMax = 2_000_000;
/**
 * With order per key, reading ahead also stops at this many blocked jobs, once `hotKeysMax` keys have
 * some. That is an ordinary backlog, with work for many workers, and reading on would only cost memory.
 */
export const blockedJobsMax = 100_000;
export const hotKeysMax = 16;
/** Characters of causes kept per partition for jobs that wait for their dead letter. */
export const deadCauseCharactersMax = 1_000_000;
/** The same for their stacks. */
export const deadStackCharactersMax = 4_000_000;
/** Deliveries that one partition remembers for its rate limit per key. At the limit, its jobs wait. */
export const keyWindowDeliveriesMax = 1_000_000;

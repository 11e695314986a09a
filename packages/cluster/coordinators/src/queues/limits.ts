// Bounds on the state that queues keep. A shard is one partition of the queue topic.

/** The bounds on unfinished jobs. They are properties, so that tests can scale them down. */
export const queueLimits = {
  /** The bytes of queue state at which one shard counts as full for its large queues. */
  queueShardBytesMax: 201_326_592,
  /**
   * Decides which queues count as large: those that use more than one of this many equal shares of a coordinator's
   * limit.
   */
  fairShares: 32,
  /**
   * How many blocks of state a queue partition may store even when its coordinator is full, so that the
   * queue keeps moving. A block holds the unfinished jobs among 256 consecutive offsets.
   */
  guaranteedBlocks: 64,
  /**
   * How many packed jobs a partition may have before the coordinator tracks the results of further ones only when
   * they are due. Tracking a job takes several times the memory of packing it.
   */
  registeredDelayedJobsMax: 100_000,
  /** The number of delayed jobs in the job index from which a partition packs its waiting retries. */
  indexedRetriesMax: 10_000,
  /** The fewest waiting retries in one block for which packing takes less memory than indexing each job. */
  packedRetriesPerBlockMin: 8,
  /**
   * The number of blocked and delayed jobs at which a queue partition is full. It does not include unread or
   * packed ones.
   */
  trackedJobsMax: 2_000_000,
  /**
   * A queue partition that is far over a limit (`queueFills.overfull`) reads its log only while fewer than this
   * many jobs are ready or wait for their dead letters.
   */
  overfullReadyJobsMax: 4_096,
  /**
   * A queue that is ordered by key reads its log slowly when this many jobs wait for earlier jobs, and
   * they belong to at least `hotKeysMax` different record keys. That many keys can keep many workers
   * busy, so reading at full speed would mostly cost memory.
   */
  blockedJobsMax: 100_000,
  /**
   * The number of jobs that may wait for one record key before its further jobs are packed. It applies only if the
   * partition has `blockedJobsMax` blocked jobs or is short of memory. A `KeyBacklog` takes about as much memory as
   * this many jobs.
   */
  keyLineMax: 8,
  /** The number of keys that may wait for their former partitions before a partition stops reading for its workers. */
  awaitedKeysMax: 100_000,
  /** The number of ready jobs up to which a partition reads ahead, to tell which of its former keys are free. */
  formerReadyJobsMax: 100_000,
  /**
   * The number of record keys with waiting jobs from which a partition keeps their short lines in a table. That
   * saves memory, but each use of such a line has to sort it.
   */
  keyLineObjectsMax: 4_096,
  /**
   * The memory from which a queue partition or a coordinator spills its state to disk, however large the budget is.
   * Little more would fit, since a `Map` holds only 2^24 entries.
   */
  residentBytesMax: 4_294_967_296,
  /** The most pages of one scratch file that stay in memory. The kernel's page cache holds further ones. */
  cachedScratchPagesMax: 256,
} as const;

export const queuesPerShardMax = 10_000;
/** The most queue partitions whose state one shard stores, summed over its groups. */
export const queuePartitionsPerShardMax = 50_000;
/** The multiple of a queue coordinator's limit at which it counts as full even for small and new queues. */
export const smallQueuesReserve = 1.5;
/**
 * The thresholds at which a queue is restricted, as ratios of its state to a limit. A limit rejects new jobs, and
 * never keeps a queue from reading the jobs that it has accepted. Only a node that lacks both memory and disk does.
 */
export const queueFills = {
  warns: 0.8,
  rejectsDelayed: 1,
  /**
   * The ratio from which a queue reads only as far as its workers need. At this ratio to `trackedJobsMax` it also
   * rejects all jobs, unless workers can free the space.
   */
  overfull: 1.25,
  /**
   * The value reported in place of a ratio when the memory budget rejects growth and the disk takes no spilled
   * state. No other limit reports it.
   */
  outOfMemory: 1.5,
} as const;
export const queuesPerPageMax = 1_000;
/** The most memory, approximately, that the coordinator of one shard uses for its groups' members. */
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

/** The most jobs that one call moves between indexes, so that no call blocks the event loop for long. */
export const stepJobs = 4_096;
/**
 * The cost of searching one block (256 consecutive offsets) for a few of its jobs, in the unit of `stepJobs`: the
 * number of jobs that could be moved between indexes instead.
 */
export const blockScanJobs = 8;
/**
 * The most jobs that one call purges or removes from a queue. Ending a job costs several times as much as moving
 * it between indexes.
 */
export const droppedJobsPerStep = 1_024;
/** The most entries, and about the most bytes, that one call moves from one collection to disk. */
export const spilledEntriesPerStep = 1_024;
export const spilledBytesPerStep = 262_144;

/**
 * How many record keys must have blocked jobs before a queue reads its log slowly. See
 * `queueLimits.blockedJobsMax`.
 */
export const hotKeysMax = 16;
/** The most characters of error messages that a partition keeps for jobs that wait for their dead letters. */
export const deadCauseCharactersMax = 1_000_000;
/** The most characters of stack traces that a partition keeps for jobs that wait for their dead letters. */
export const deadStackCharactersMax = 4_000_000;
/** The most deliveries that a partition remembers for its rate limit per key. At the limit, all its jobs wait. */
export const keyWindowDeliveriesMax = 1_000_000;

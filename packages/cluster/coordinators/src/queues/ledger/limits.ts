// Bounds on what the coordinator of one partition of the queue topic keeps for jobs with ids.

export const ledgerLimits = {
  /**
   * The most bytes of job ids and outcomes in one shard while its coordinator cannot spill. Above it, outcomes are
   * deleted early, and a queue stops reading at its next record with a job id.
   */
  entryBytesMax: 268_435_456,
  /** The memory for job ids that each queue may use even when its coordinator has reached `entryBytesMax`. */
  guaranteedBytes: 65_536,
  /** How much of the end of its log a coordinator loads with its results, before it serves. Older results follow. */
  promptLoadBytes: 4_194_304,
} as const;

/**
 * How far a record's timestamp may differ from the time when the record was appended to the log. Within
 * this margin, deduplication trusts the timestamp as the time when the job was sent.
 */
export const sendTimeSlackMs = 120_000;
/**
 * The least time for which a finished job's outcome can be looked up, unless the coordinator is short
 * of memory. The outcome is kept longer if the queue's deduplication window or result retention is
 * longer.
 */
export const endingKeptMsMin = 120_000;
/** The least time for which a job's outcome can be looked up when its coordinator is nearly full. */
export const endingKeptMsWhenFull = 10_000;
/**
 * How long the results of child jobs are kept after their topmost parent job was dead-lettered. The parent needs them
 * if it is redriven.
 */
export const failedFlowKeptMs = 1_209_600_000;
/** The most jobs with the same id that a new record is compared with, to decide whether it is a duplicate. */
export const runsPerIdMax = 64;
/** The most jobs whose outcome or progress a leader reports to the coordinator in one write. */
export const jobChangesPerWriteMax = 5_000;
/**
 * Bounds one update of the job ids and outcomes that a coordinator stores in blocks of 128 offsets. A
 * leader's write may change at most this many blocks. A cleanup that has changed this many waits until
 * they are committed.
 */
export const ledgerBlocksPerStepMax = 256;

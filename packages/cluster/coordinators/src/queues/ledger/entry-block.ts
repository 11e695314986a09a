// The ledger entries of one range of offsets, with the summary by which cleanup passes over them.

export interface EntryBlock<Partition> {
  readonly partition: Partition;
  readonly index: number;
  /** Identifies this block in memory, so that the index of job ids can point to it. */
  readonly number: number;
  bytes: Uint8Array;
  unfinished: number;
  /**
   * The latest Unix time at which a job in this block's range of offsets ended, including jobs that
   * have since been deleted from the block.
   */
  lastEndedMs: number;
  /**
   * The earliest Unix time at which a finished job in this block's range of offsets was sent. Only jobs
   * whose ids are used to detect duplicates count, including any deleted since. Cleanup uses this time
   * to tell whether an unread record could still duplicate one of the jobs.
   */
  firstSentMs: number;
  /**
   * The latest Unix time at which a finished job in this block's range of offsets was sent. Only jobs
   * whose ids are used to detect duplicates count, including any deleted since. Cleanup uses this time
   * to tell whether an unread record could still duplicate one of the jobs.
   */
  lastSentMs: number;
  /**
   * Whether any finished job in this block of offsets has asked for its result to be kept. If so, the
   * block's job outcomes are kept for at least `share.result.retention.ms`, unless memory runs short.
   */
  keepsResults: boolean;
}

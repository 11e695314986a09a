// The journal's tuning constants, which tests lower to reach rare paths. No value affects
// durability.

export interface JournalTuning {
  /** The initial size of the journal's files. The first is created before any append is acked, and never grows. */
  readonly firstFileBytesMax: number;
  /**
   * The delay before the other journal files are created, unless a commit needs one. It keeps the disk free during
   * startup.
   */
  readonly growthDelayMs: number;
  /**
   * A partition that averages this many bytes per commit stops using the journal, and syncs its segments instead
   * (direct commits). It switches back below half of this.
   */
  readonly directBytesPerPartitionMin: number;
  /**
   * The most partitions that sync their own segments at once to commit appends without the journal (direct
   * commits). With the background syncs, they normally leave a thread for the journal.
   */
  readonly directSyncsAtOnceMax: number;
  /** How long a log's new recovery point waits for a journal commit to carry it, before it is committed alone. */
  readonly markDelayMsMax: number;
  /**
   * How long writes to a segment may stay unsynced. Writes that the journal has wait longer if many logs have
   * some; see flusher.ts.
   */
  readonly unsyncedMsMax: number;
  /** From this many appends between two syncs, a segment gathers its small appends in memory to write them together. */
  readonly busyAppendsMin: number;
  /**
   * How many bytes that are neither journaled nor synced trigger a sync. With more, the kernel would throttle the
   * writer.
   */
  readonly unsyncedBytesMax: number;
  /**
   * How many journal files may be in use before the oldest is freed. This bounds recovery work unless the disk
   * stalls.
   */
  readonly usedFilesTarget: number;
  /** The most background syncs that run at once. The thread pool is shared, so they are limited. */
  readonly syncsAtOnceMax: number;
  /** Journal commits are slowed down (paced) if more logs than this await a sync while the journal is filling. */
  readonly unpacedLogsMax: number;
  /**
   * How many logs' worth of journal space commits may use ahead of the background syncs, while commits are slowed
   * down to keep the journal from filling. After such a burst, commits wait for about this many log syncs.
   */
  readonly burstSyncs: number;
  /**
   * The fewest bytes that commits may use at once while they are being slowed down. This lets a busy partition
   * switch to syncing its own segments (direct commits), which needs no journal space.
   */
  readonly burstBytesMin: number;
  /**
   * How long after a commit the journal's files start to be overwritten with zeros, so that deleted records do not
   * linger in them.
   */
  readonly eraseIntervalMs: number;
  /** How long after startup the journal files of an earlier process are overwritten with zeros. */
  readonly firstEraseDelayMs: number;
}

export const defaultTuning: JournalTuning = {
  firstFileBytesMax: 1_048_576,
  growthDelayMs: 500,
  // Measured: an extra fsync of a growing file costs about as much CPU as writing this many bytes
  // twice.
  directBytesPerPartitionMin: 98_304,
  directSyncsAtOnceMax: 4,
  markDelayMsMax: 100,
  unsyncedMsMax: 5_000,
  busyAppendsMin: 16,
  unsyncedBytesMax: 67_108_864,
  usedFilesTarget: 2,
  syncsAtOnceMax: 2,
  unpacedLogsMax: 1_000,
  burstSyncs: 100,
  burstBytesMin: 262_144,
  // The manual promises an hour, which leaves a slow disk with many logs time to finish.
  eraseIntervalMs: 1_800_000,
  firstEraseDelayMs: 30_000,
};

// The journal's tuning constants, which tests lower to reach rare paths. No value affects
// durability.

export interface JournalTuning {
  /** Initial size of the ring's files. The first is created before any append is acked, and never grows. */
  readonly firstFileBytesMax: number;
  /**
   * Delays creating the other files, unless a commit needs one, to keep the disk free during
   * startup.
   */
  readonly growthDelayMs: number;
  /**
   * A partition that averages this many bytes per commit switches to direct commits, and back below
   * half of it.
   */
  readonly directBytesPerPartitionMin: number;
  /** Concurrent direct commits. With the background syncs, they normally leave a thread for the journal. */
  readonly directSyncsAtOnceMax: number;
  /** How long a recovery point waits for a commit to carry it. */
  readonly markDelayMsMax: number;
  /** Segment writes are synced after this long. Journaled writes wait longer if many logs have some; see flusher.ts. */
  readonly unsyncedMsMax: number;
  /** Unjournaled bytes that trigger a sync. With more, the kernel would throttle the writer. */
  readonly unsyncedBytesMax: number;
  /** Files in use before the oldest is freed. This bounds recovery work unless the disk stalls. */
  readonly usedFilesTarget: number;
  /** Concurrent background syncs, limited because the thread pool is shared. */
  readonly syncsAtOnceMax: number;
  /** Commits are paced if more logs than this await a sync while the ring is filling. */
  readonly unpacedLogsMax: number;
  /** Paced commits may use at once the space that this many syncs earn, and so wait for about as many. */
  readonly burstSyncs: number;
  /** The least burst of paced commits. It lets a busy partition reach direct commits, which need no journal space. */
  readonly burstBytesMin: number;
  /** The journal's files are erased this long after a commit at the latest, plus the time that erasing takes. */
  readonly eraseIntervalMs: number;
  /** The files of an earlier process are erased this long after startup. */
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

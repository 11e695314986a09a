// Decides when a coordinator's log is compacted early, so that its load time stays in proportion to the live state.

/** When a coordinator's log may be compacted early. Tests scale these sizes down with its segments. */
export const earlyCompactionLimits = {
  /** The smallest log that is compacted early. Loading a smaller one takes a few milliseconds. */
  logBytesMin: 262_144,
  /**
   * The most that a log may grow between two checks and still count as quiet. A busier log closes its segments by
   * itself.
   */
  quietBytesMax: 65_536,
  /** The garbage from which a log need not be quiet. Loading it would stall the coordinator for about a second. */
  busyGarbageBytesMin: 67_108_864,
} as const;

/**
 * Decides when a coordinator's log should be compacted although its dirty ratio is low. The ratio misses two kinds
 * of garbage: the active segment of a log that has gone quiet, and compacted records that a few small tombstones
 * have since deleted. The coordinator knows how much is live, and so sees both. Tombstones survive a compaction,
 * so a log can stay far larger than its live state. To bound the cost, another compaction is advised only once the
 * log has doubled, or the live state has halved.
 */
export class CompactionAdvice {
  #checkedLogBytes = 0;
  /**
   * The smallest size of the coordinator's log since compaction was last advised. `#liveBytesHigh` is the largest
   * size of its live state in that time.
   */
  #logBytesLow = 0;
  #liveBytesHigh = 0;

  /**
   * Whether the log should be compacted now. Call at each check of the log cleaner.
   * @param liveBytes the approximate size of the coordinator's state.
   */
  shouldCompact(logBytes: number, liveBytes: number): boolean {
    const { logBytesMin, quietBytesMax, busyGarbageBytesMin } = earlyCompactionLimits;
    const isQuiet = logBytes - this.#checkedLogBytes < quietBytesMax;
    this.#checkedLogBytes = logBytes;
    this.#logBytesLow = Math.min(this.#logBytesLow, logBytes);
    this.#liveBytesHigh = Math.max(this.#liveBytesHigh, liveBytes);
    if (!isQuiet && logBytes - liveBytes < busyGarbageBytesMin) return false;
    if (logBytes < Math.max(logBytesMin, 2 * liveBytes)) return false;
    const freedBytes = this.#liveBytesHigh - liveBytes;
    if (logBytes < 2 * this.#logBytesLow && freedBytes < Math.max(logBytesMin, liveBytes)) return false;
    this.#logBytesLow = logBytes;
    this.#liveBytesHigh = liveBytes;
    return true;
  }
}

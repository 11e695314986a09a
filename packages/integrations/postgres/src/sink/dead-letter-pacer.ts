// Paces the dead letters of a sink's handler. A new constraint or a bug in the handler can fail every record, and
// would otherwise empty the topic into deadLetter. Each wait ends by the clock alone, so bad records always pass.

const backoffMsMin = 1_000;
const backoffMsMax = 300_000;

/**
 * Spaces out the consecutive dead letters of each partition, by a backoff that doubles up to five minutes.
 * Partitions are named by `nameOf`, and times come from a monotonic clock.
 */
export class DeadLetterPacer {
  /** For each partition that has applied nothing since its last dead letter: its time, and the wait for the next. */
  readonly #streaks = new Map<string, { readonly lastAtMs: number; readonly backoffMs: number }>();

  /** Returns the full length of the partition's backoff if it is still running at `nowMs`, or else undefined. */
  runningBackoffMs(partition: string, nowMs: number): number | undefined {
    const streak = this.#streaks.get(partition);
    return streak !== undefined && nowMs < streak.lastAtMs + streak.backoffMs ? streak.backoffMs : undefined;
  }

  /** Starts the partition's next backoff, after a record that the handler failed has gone to deadLetter. */
  noteDeadLetter(partition: string, nowMs: number): void {
    const previous = this.#streaks.get(partition);
    const backoffMs = previous === undefined ? backoffMsMin : Math.min(backoffMsMax, 2 * previous.backoffMs);
    this.#streaks.set(partition, { backoffMs, lastAtMs: nowMs });
  }

  /** Resets the partition's backoff, after the handler has applied a record of it. */
  noteApplied(partition: string): void {
    this.#streaks.delete(partition);
  }
}

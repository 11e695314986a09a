// Counts the reads and syncs in flight on a log, so that closing or deleting it can wait for them.

export class Pins {
  #count = 0;
  #waiting: (() => void)[] = [];

  /** Runs `work`, and keeps the log's files from being closed or deleted meanwhile. */
  async hold<Value>(work: () => Promise<Value>): Promise<Value> {
    this.#count++;
    try {
      return await work();
    } finally {
      this.#count--;
      if (this.#count === 0) for (const resume of this.#waiting.splice(0)) resume();
    }
  }

  /**
   * Resolves when no read or sync that was started through `hold` is running, so that the log's files may be
   * closed.
   */
  async released(): Promise<void> {
    while (this.#count > 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }
}

// Tracks a partition's bytes per commit, which decide between the journal and direct commits. A moving
// average keeps an odd large or small batch from switching, since each switch costs an fsync.

/** The weight of the newest commit in the moving average of a partition's bytes per commit. */
const weight = 1 / 4;
/**
 * The cap on a partition's average bytes per commit, as a multiple of the threshold at which it syncs its own
 * segments instead of using the journal. The cap lets the average soon follow a falling load.
 */
const averageFactorMax = 4;

export class CommitLoad {
  #averageBytes = 0;
  /** The bytes appended since the partition's last commit started. */
  #waitingBytes = 0;

  appended(bytes: number): void {
    this.#waitingBytes += bytes;
  }

  commitStarted(): void {
    if (this.#waitingBytes === 0) return;
    this.#averageBytes += weight * (this.#waitingBytes - this.#averageBytes);
    this.#waitingBytes = 0;
  }

  /**
   * Whether the partition's average bytes per commit would reach `bytesMin` if a commit started after an append of
   * `batchBytes`.
   */
  reaches(bytesMin: number, batchBytes: number): boolean {
    this.#averageBytes = Math.min(this.#averageBytes, averageFactorMax * bytesMin);
    return this.#averageBytes + weight * (this.#waitingBytes + batchBytes - this.#averageBytes) >= bytesMin;
  }
}

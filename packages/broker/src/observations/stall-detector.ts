// Detects a stalled disk operation by polling. It counts checks instead of time, so that a paused
// process is not taken for a slow disk, and resets on progress, so that a busy disk is not either.

/**
 * Blocked checks without progress that make a stall. The first may come right after blocking
 * starts.
 */
export const blockedChecksMax = 6;
/**
 * Consecutive unblocked checks that end a stall. A failing operation looks unblocked between
 * retries.
 */
export const unblockedChecksMax = 5;

export class StallDetector {
  #progress: number;
  #blockedChecks = 0;
  #unblockedChecks = 0;
  #matters = false;

  /** @param progress any number that changes when the operation advances. */
  constructor(progress: number) {
    this.#progress = progress;
  }

  /** Whether the detector can be discarded. */
  get isClear(): boolean {
    return this.#blockedChecks === 0;
  }

  /**
   * @param matters whether to report a stall. Once true, it is latched until the stall ends.
   * @returns whether there is a stall to report.
   */
  check(isBlocked: boolean, progress: number, matters: () => boolean): boolean {
    this.#unblockedChecks = isBlocked ? 0 : this.#unblockedChecks + 1;
    if (progress !== this.#progress || this.#unblockedChecks >= unblockedChecksMax) this.#blockedChecks = 0;
    else if (isBlocked) this.#blockedChecks += 1;
    this.#progress = progress;
    this.#matters = this.#blockedChecks >= blockedChecksMax && (this.#matters || matters());
    return this.#matters;
  }
}

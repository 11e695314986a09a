// Detects a stalled disk operation by polling. It counts checks instead of time, so that a paused
// process is not taken for a slow disk, and resets on progress, so that a busy disk is not either.

/**
 * How many checks must find an operation blocked and without progress before it counts as stalled. The first may
 * come right after blocking starts.
 */
export const blockedChecksMax = 6;
/**
 * How many checks in a row must find an operation unblocked to end its stall. A failing operation looks unblocked
 * between retries.
 */
export const unblockedChecksMax = 5;

export class StallDetector {
  #progress: number;
  #blockedChecks = 0;
  #unblockedChecks = 0;
  #matters = false;

  /**
   * Starts watching one operation for stalls.
   * @param progress any number that changes when the operation advances.
   */
  constructor(progress: number) {
    this.#progress = progress;
  }

  /** Whether no recent check has found the disk operation blocked, so that this detector can be discarded. */
  get isClear(): boolean {
    return this.#blockedChecks === 0;
  }

  /**
   * Records one periodic check of the operation.
   * @param matters returns whether a stall is worth reporting. Once true, the result is kept until the stall ends.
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

// Detects a stalled disk operation by polling. It counts checks instead of time, so that a paused
// process is not taken for a slow disk, and resets on progress, so that a busy disk is not either.

/**
 * Blocked checks without progress that make a stall. The first may come right after blocking
 * starts.
 */
export const stillLooksMax = 6;
/**
 * Consecutive unblocked checks that end a stall. A failing operation looks unblocked between
 * retries.
 */
export const quietLooksMax = 5;

export class Standstill {
  #progress: number;
  #stillLooks = 0;
  #quietLooks = 0;
  #matters = false;

  /** @param progress any number that changes when the operation advances. */
  constructor(progress: number) {
    this.#progress = progress;
  }

  /** Whether the detector can be discarded. */
  get isOver(): boolean {
    return this.#stillLooks === 0;
  }

  /**
   * @param matters whether to report a stall. Once true, it is latched until the stall ends.
   * @returns whether there is a stall to report.
   */
  look(isHeldUp: boolean, progress: number, matters: () => boolean): boolean {
    this.#quietLooks = isHeldUp ? 0 : this.#quietLooks + 1;
    if (progress !== this.#progress || this.#quietLooks >= quietLooksMax) this.#stillLooks = 0;
    else if (isHeldUp) this.#stillLooks += 1;
    this.#progress = progress;
    this.#matters = this.#stillLooks >= stillLooksMax && (this.#matters || matters());
    return this.#matters;
  }
}

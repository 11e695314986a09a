// Offsets from which the disk gives back nothing up to the log's end. That may be a disk that is out of order for a moment, so no range goes
// offline for it and every read tries again. Where it lasts, the log counts as damaged, and is copied anew if others have it.

/** Reads have failed for so long, and none of what they wanted was read in between. Well below the 30 s that a client gives a request. */
export const unreadableMsMax = 10_000;
/** Two failures that lie further apart say nothing of the time between them. */
const unrelatedAfterMs = 60_000;

/** Reads that have failed, of whichever readers: the lowest and the highest offset, the first and the latest time. */
interface Failures {
  readonly first: number;
  readonly last: number;
  readonly sinceMs: number;
  readonly untilMs: number;
}

export class UnreadableEnd {
  #failures: Failures | undefined;

  get lasts(): boolean {
    return this.#failures !== undefined && this.#failures.untilMs - this.#failures.sinceMs >= unreadableMsMax;
  }

  /** Nothing could be read from `offset` on. @param nowMs monotonic. @returns whether it is news that this lasts. */
  failed(offset: number, nowMs: number): boolean {
    if (this.lasts) return false;
    const known = this.#failures;
    this.#failures =
      known === undefined || nowMs - known.untilMs > unrelatedAfterMs
        ? { first: offset, last: offset, sinceMs: nowMs, untilMs: nowMs }
        : { first: Math.min(known.first, offset), last: Math.max(known.last, offset), sinceMs: known.sinceMs, untilMs: nowMs };
    return this.lasts;
  }

  /** The offsets in [from, end) were read from the disk, or are not in the log any more. */
  forget(from: number, end: number): void {
    if (this.#failures !== undefined && from <= this.#failures.last && this.#failures.first < end) this.#failures = undefined;
  }
}

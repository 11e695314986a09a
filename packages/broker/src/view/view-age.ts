// How old a broker's view of the cluster is. The active controller reports its committed index with each
// heartbeat response, and the view is as old as the last report that the broker's metadata has reached.

/** A broker's metadata counts as stale once it lacks committed entries, and has received none for this long. */
const behindMsMax = 2_000;
/**
 * How long a broker trusts the active controller's last report of its committed metadata index. After that the
 * quorum may be down, so no broker can catch up, and all keep serving.
 */
const reportMsMax = 10_000;

/**
 * Tracks how far a broker's metadata (its view) lags behind what the controller has committed. It is pure: time
 * passes only in `advance`.
 */
export class ViewAge {
  #index = 0;
  #reportedIndex = 0;
  #sinceReportMs = 0;
  /**
   * The oldest committed index that the controller has reported and this broker's metadata has not reached, with
   * its age.
   */
  #awaited: { readonly index: number; ageMs: number } | undefined;
  #ageMs = 0;
  #stalledMs = 0;

  /** The time since this broker's metadata was last known to be current. */
  get ageMs(): number {
    return this.#ageMs;
  }

  /** How long the broker has lacked committed metadata without receiving any. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  /** This broker's metadata index and the higher committed one, if it has lagged for long enough to count as stale. */
  get lag(): { readonly index: number; readonly committedIndex: number } | undefined {
    const isBehind = this.#stalledMs >= behindMsMax && this.#sinceReportMs < reportMsMax;
    return isBehind ? { index: this.#index, committedIndex: this.#reportedIndex } : undefined;
  }

  /** Records that an active controller has committed `index`. */
  report(index: number): void {
    this.#reportedIndex = Math.max(this.#reportedIndex, index);
    this.#sinceReportMs = 0;
    this.#awaited ??= { index: this.#reportedIndex, ageMs: 0 };
  }

  /**
   * Updates the age of this broker's metadata after `elapsedMs` have passed.
   * @param index the index of the last metadata entry that the broker has received.
   */
  advance(elapsedMs: number, index: number): void {
    this.#stalledMs = index > this.#index || index >= this.#reportedIndex ? 0 : this.#stalledMs + elapsedMs;
    this.#index = index;
    this.#sinceReportMs += elapsedMs;
    this.#ageMs += elapsedMs;
    if (this.#awaited === undefined) return;
    this.#awaited.ageMs += elapsedMs;
    if (index < this.#awaited.index) return;
    this.#ageMs = index >= this.#reportedIndex ? this.#sinceReportMs : this.#awaited.ageMs;
    this.#awaited = undefined;
  }
}

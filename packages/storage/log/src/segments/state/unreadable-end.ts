// Tracks read errors that extend to the log end. They may be transient, so no range goes offline.
// If they persist, the log counts as corrupt and is repaired from other replicas.

/**
 * How long reads at a log's end must keep failing before the log counts as corrupt. It is well below a client's 30
 * s request timeout.
 */
export const unreadableMsMax = 10_000;
/** Read failures that are further apart than this count as unrelated. */
const unrelatedAfterMs = 60_000;

/** The offset range and time span of the failed reads. */
interface Failures {
  readonly first: number;
  readonly last: number;
  readonly sinceMs: number;
  readonly untilMs: number;
}

export class UnreadableEnd {
  #failures: Failures | undefined;

  get isPersistent(): boolean {
    return this.#failures !== undefined && this.#failures.untilMs - this.#failures.sinceMs >= unreadableMsMax;
  }

  /** The lowest offset whose read failed, once the failures are persistent. */
  get persistentFrom(): number | undefined {
    return this.isPersistent ? this.#failures?.first : undefined;
  }

  /**
   * Records a failed read.
   * @param nowMs monotonic.
   * @returns whether the failure just became persistent.
   */
  failed(offset: number, nowMs: number): boolean {
    if (this.isPersistent) return false;
    const known = this.#failures;
    this.#failures =
      known === undefined || nowMs - known.untilMs > unrelatedAfterMs
        ? { first: offset, last: offset, sinceMs: nowMs, untilMs: nowMs }
        : {
            first: Math.min(known.first, offset),
            last: Math.max(known.last, offset),
            sinceMs: known.sinceMs,
            untilMs: nowMs,
          };
    return this.isPersistent;
  }

  /**
   * Forgets the read failures in [from, end). Call when those offsets were read successfully, or removed from the
   * log.
   */
  forget(from: number, end: number): void {
    if (this.#failures !== undefined && from <= this.#failures.last && this.#failures.first < end)
      this.#failures = undefined;
  }
}

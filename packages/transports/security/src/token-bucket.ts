// A token bucket whose balance may go negative, so that one large charge is paid off over time.

export class TokenBucket {
  /** Tokens missing from a full bucket. */
  #used = 0;
  #updatedMs = 0;

  /**
   * How many tokens are missing from the bucket at a time. The rate is an argument, so that a change applies to
   * tokens already taken.
   */
  usedAt(nowMs: number, perSecond: number): number {
    this.#used = Math.max(0, this.#used - ((nowMs - this.#updatedMs) * perSecond) / 1_000);
    this.#updatedMs = nowMs;
    return this.#used;
  }

  take(tokens: number, nowMs: number, perSecond: number): void {
    this.#used = this.usedAt(nowMs, perSecond) + tokens;
  }
}

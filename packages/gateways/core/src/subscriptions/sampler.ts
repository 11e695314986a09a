// Limits a subscription's records per second, and decides when it skips ahead.

/** Limits a subscription to its sample rate, with a token bucket that holds one second's worth of records. */
export class Sampler {
  readonly #perSecond: number;
  #tokens: number;
  #filledMs: number;

  constructor(perSecond: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.#tokens = perSecond;
    this.#filledMs = nowMs;
  }

  /** How many records the sample rate allows to be sent now. */
  allowance(nowMs: number): number {
    this.#tokens = Math.min(this.#perSecond, this.#tokens + ((nowMs - this.#filledMs) * this.#perSecond) / 1_000);
    this.#filledMs = nowMs;
    return Math.floor(this.#tokens);
  }

  /**
   * Counts sent records against the sample rate.
   * @returns whether the allowance is used up.
   */
  take(records: number): boolean {
    this.#tokens -= records;
    return this.#tokens < 1;
  }

  /** How long to wait once the allowance is used up. Longer with many partitions, since each may report a gap. */
  waitMs(partitions: number): number {
    return Math.min(1_000, Math.max(100, Math.ceil((partitions * 1_000) / this.#perSecond)));
  }

  /** Whether to skip ahead over this many records. A backlog that takes less than a second is delivered in full. */
  shouldSkip(backlog: number): boolean {
    return backlog > this.#perSecond;
  }

  /** How many of each partition's newest records are still delivered after a skip. */
  kept(partitions: number): number {
    return Math.ceil((this.#perSecond * this.waitMs(partitions)) / 1_000 / partitions);
  }
}

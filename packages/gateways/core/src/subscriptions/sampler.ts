// Limits a subscription's records per second, and decides when it skips ahead.

/** A token bucket that holds one second's worth of records. */
export class Sampler {
  readonly #perSecond: number;
  #tokens: number;
  #filledMs: number;

  constructor(perSecond: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.#tokens = perSecond;
    this.#filledMs = nowMs;
  }

  /** Records that may be sent now. */
  allowance(nowMs: number): number {
    this.#tokens = Math.min(this.#perSecond, this.#tokens + ((nowMs - this.#filledMs) * this.#perSecond) / 1_000);
    this.#filledMs = nowMs;
    return Math.floor(this.#tokens);
  }

  /** @returns whether the allowance is used up. */
  take(records: number): boolean {
    this.#tokens -= records;
    return this.#tokens < 1;
  }

  /** How long to wait once the allowance is used up. Longer with many partitions, since each may report a gap. */
  waitMs(partitions: number): number {
    return Math.min(1_000, Math.max(100, Math.ceil((partitions * 1_000) / this.#perSecond)));
  }

  /** A backlog that takes less than a second is delivered in full. */
  shouldSkip(backlog: number): boolean {
    return backlog > this.#perSecond;
  }

  /** The newest records of each partition that a skip leaves to deliver. */
  kept(partitions: number): number {
    return Math.ceil((this.#perSecond * this.waitMs(partitions)) / 1_000 / partitions);
  }
}

// Counts bytes against a rate that may change at any time.

import { TokenBucket } from "./token-bucket.ts";

/** A client may exceed a rate by this many seconds' worth of bytes before being delayed. */
const burstSeconds = 1;

export class RateMeter {
  readonly #bucket = new TokenBucket();
  #lastRate = 1;

  /**
   * Counts bytes against the rate.
   * @returns how long the client must then wait.
   */
  charge(bytes: number, nowMs: number, rate: number): number {
    this.#bucket.take(bytes, nowMs, rate);
    return this.delayMs(nowMs, rate);
  }

  /**
   * How long until the client is within the rate again.
   * @param rate finite, in bytes per second.
   */
  delayMs(nowMs: number, rate: number): number {
    this.#lastRate = rate;
    return Math.max(0, Math.ceil((this.#bucket.usedAt(nowMs, rate) / rate - burstSeconds) * 1_000));
  }

  /** Whether the meter can be dropped, because a new one would behave the same. */
  isIdle(nowMs: number): boolean {
    return this.#bucket.usedAt(nowMs, this.#lastRate) === 0;
  }
}

// A partition's retry state: its backoff, and since when its leader has been suspect.

import type { Backoff } from "@varve/runtime";

/**
 * How long a leader may take to respond before the client refreshes its metadata, in case it has died. It is well
 * above normal write latency, and well below the broker session timeout.
 */
export const silentMsMax = 1_000;

export class RetryState {
  readonly #backoff: Backoff;
  #failures = 0;
  #suspectSinceMs: number | undefined;
  #retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(backoff: Backoff) {
    this.#backoff = backoff;
  }

  /**
   * The monotonic time since which the partition's leader has seemed unreachable or replaced. Undefined while it
   * seems healthy.
   */
  get suspectSinceMs(): number | undefined {
    return this.#suspectSinceMs;
  }

  /** The monotonic time at which the current retry backoff ends. */
  get retryAtMs(): number {
    return this.#retryAtMs;
  }

  /** Notes that the leader is unreachable or denies being the leader, so that metadata needs a refresh. */
  suspectLeader(nowMs: number): void {
    this.#suspectSinceMs ??= nowMs;
  }

  /** Starts a backoff. Further failures during it do not lengthen it. */
  backOff(nowMs: number): void {
    if (nowMs < this.#retryAtMs) return;
    this.#failures += 1;
    this.#retryAtMs = nowMs + this.#backoff.delayMs(this.#failures);
  }

  /**
   * Ends the retry backoff, and treats the partition's leader as healthy again. Called after a success or a leader
   * change.
   */
  reset(): void {
    this.#failures = 0;
    this.#suspectSinceMs = undefined;
    this.#retryAtMs = Number.NEGATIVE_INFINITY;
  }
}

// The longest recent event loop stall. A percentile hides stalls, because a stalled loop takes no samples.

/** How far back `LoopDelay.maxMs` can look. */
export const loopDelayWindowMs = 60_000;

export class LoopDelay {
  readonly #intervalMs: number;
  #sampledMs: number;
  /** The recent event loop stalls, oldest first, each longer than all later ones. */
  readonly #peaks: { readonly endedMs: number; readonly delayMs: number }[] = [];

  /**
   * Starts tracking event loop stalls.
   * @param intervalMs how often the caller's timer calls `sample`. All times are monotonic.
   */
  constructor(intervalMs: number, nowMs: number) {
    this.#intervalMs = intervalMs;
    this.#sampledMs = nowMs;
  }

  sample(nowMs: number): void {
    const peaks = this.#peaks;
    const delayMs = this.#overdueMs(nowMs);
    this.#sampledMs = nowMs;
    while (peaks.length > 0 && peaks.at(-1)!.delayMs <= delayMs) peaks.pop();
    peaks.push({ endedMs: nowMs, delayMs });
    while (peaks[0]!.endedMs < nowMs - loopDelayWindowMs) peaks.shift();
  }

  /**
   * Returns the longest event loop stall within the last `windowMs`, including one that has just ended and is not
   * sampled yet.
   */
  maxMs(nowMs: number, windowMs: number): number {
    return Math.max(
      this.#overdueMs(nowMs),
      this.#peaks.find(({ endedMs }) => endedMs >= nowMs - windowMs)?.delayMs ?? 0,
    );
  }

  #overdueMs(nowMs: number): number {
    return Math.max(0, nowMs - this.#sampledMs - this.#intervalMs);
  }
}

// Sums up a latency over the last ten seconds in which it was measured.

import type { RecentLatency } from "@varve/api";

export const windowSeconds = 10;
/** How many seconds a latency sample is kept. An older one says nothing about the present. */
const ageSecondsMax = 30;
/** The ranks of the sustained and the peak latency among the last ten per-second means, counted from the fastest. */
const [sustainedAt, peakAt] = [3, 7];

export class LatencyWindow {
  /** The mean latency of each recent second, oldest first; undefined for a second without samples. */
  readonly #seconds: (number | undefined)[] = [];
  #totalMs = 0;
  #count = 0;

  /** The sustained and the peak latency of the last ten seconds with samples. Undefined until there are ten. */
  get latency(): RecentLatency | undefined {
    const means = this.#seconds.filter((meanMs) => meanMs !== undefined).slice(-windowSeconds);
    if (means.length < windowSeconds) return undefined;
    means.sort((one, other) => one - other);
    return { sustainedMs: Math.round(means[sustainedAt]!), peakMs: Math.ceil(means[peakAt]!) };
  }

  /** Whether no recent second has samples. */
  get isEmpty(): boolean {
    return this.#seconds.every((meanMs) => meanMs === undefined);
  }

  /** Adds `count` samples that took `totalMs` together. */
  add(totalMs: number, count = 1): void {
    this.#totalMs += totalMs;
    this.#count += count;
  }

  /**
   * Closes the current second, and records its mean latency.
   * @param pendingMs the age of an operation in progress, which stands for a second in which none ended.
   */
  endSecond(pendingMs = 0): void {
    this.#seconds.push(this.#count > 0 ? this.#totalMs / this.#count : pendingMs || undefined);
    if (this.#seconds.length > ageSecondsMax) this.#seconds.shift();
    this.#totalMs = 0;
    this.#count = 0;
  }
}

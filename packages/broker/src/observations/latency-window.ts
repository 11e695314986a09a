// Sums up a latency from its longest sample in each recent second. Seconds weigh the same however many
// samples they have, so a hang counts for as long as it lasts, although it holds back further commits.

import type { RecentLatency } from "@varve/api";

/** How many seconds with samples a summary covers. On a quiet cluster they lie further apart. */
const secondsMax = 20;
const ageSecondsMax = 40;
/** After this long without a sample, the earlier ones say nothing about the present. */
const idleSecondsMax = 12;
/** A summary leaves out the worst run of this many seconds, so that a single hiccup counts for nothing. */
const hiccupSeconds = 4;
/** How many other seconds must reach the peak. One fewer is enough for a mean. */
const peakSeconds = 4;

export interface LatencySummary extends RecentLatency {
  /** The mean of all seconds, with the worst ones. */
  readonly meanMs: number;
  /** The number of seconds with samples. */
  readonly seconds: number;
}

interface Second {
  readonly at: number;
  longestMs: number;
}

export class LatencyWindow {
  /** Oldest first. */
  readonly #seconds: Second[] = [];

  /** @param nowMs monotonic. */
  add(nowMs: number, latencyMs: number): void {
    const at = Math.floor(nowMs / 1_000);
    this.#expire(at);
    const last = this.#seconds.at(-1);
    if (last?.at === at) last.longestMs = Math.max(last.longestMs, latencyMs);
    else if (this.#seconds.push({ at, longestMs: latencyMs }) > secondsMax) this.#seconds.shift();
  }

  /** Undefined if too few recent seconds have samples. */
  summary(nowMs: number): LatencySummary | undefined {
    this.#expire(Math.floor(nowMs / 1_000));
    const all = this.#seconds;
    const runs = all.map((first) => all.filter(({ at }) => at >= first.at && at < first.at + hiccupSeconds));
    const worst = runs.reduce((one, other) => (totalMs(other) > totalMs(one) ? other : one), []);
    const rest = all.filter((second) => !worst.includes(second)).sort((one, other) => other.longestMs - one.longestMs);
    if (rest.length < peakSeconds - 1) return undefined;
    return {
      sustainedMs: Math.round(totalMs(rest) / rest.length),
      peakMs: Math.round(rest[peakSeconds - 1]?.longestMs ?? 0),
      meanMs: Math.ceil(totalMs(all) / all.length),
      seconds: all.length,
    };
  }

  #expire(now: number): void {
    const seconds = this.#seconds;
    while (seconds.length > 0 && (now - seconds[0]!.at >= ageSecondsMax || now - seconds.at(-1)!.at >= idleSecondsMax))
      seconds.shift();
  }
}

function totalMs(seconds: readonly Second[]): number {
  return seconds.reduce((sum, { longestMs }) => sum + longestMs, 0);
}

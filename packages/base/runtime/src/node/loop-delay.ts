// Measures how late the event loop runs a periodic timer. A percentile hides stalls, because a stalled loop takes no
// samples, so the longest recent stall is kept too.

import { createHistogram, type RecordableHistogram } from "node:perf_hooks";
import { untilTickMs } from "../clock.ts";
import { nodeClock, timeoutMsOf } from "./clock.ts";

/** How far back `LoopDelay.maxMs` can look. */
export const loopDelayWindowMs = 60_000;
const sampleIntervalMs = 100;

/** All times are monotonic. */
export class LoopDelay {
  /** When the next sample is due. */
  #dueMs = Number.POSITIVE_INFINITY;
  /** The recent event loop stalls, oldest first, each longer than all later ones. */
  readonly #peaks: { readonly endedMs: number; readonly delayMs: number }[] = [];
  readonly #delayMicros: RecordableHistogram = createHistogram();

  /** Starts sampling, with a timer that does not keep the process alive. */
  start(): void {
    const nowMs = performance.now();
    const timeoutMs = timeoutMsOf(untilTickMs(nodeClock, sampleIntervalMs), nowMs);
    this.sample(nowMs, nowMs + timeoutMs);
    setTimeout(() => this.start(), timeoutMs).unref();
  }

  /** Records how late this sample is, and when the next one is due. */
  sample(nowMs: number, nextMs: number): void {
    const peaks = this.#peaks;
    const delayMs = this.#overdueMs(nowMs);
    this.#dueMs = nextMs;
    this.#delayMicros.record(Math.max(1, Math.round(1_000 * delayMs)));
    while (peaks.length > 0 && peaks.at(-1)!.delayMs <= delayMs) peaks.pop();
    peaks.push({ endedMs: nowMs, delayMs });
    while (peaks[0]!.endedMs < nowMs - loopDelayWindowMs) peaks.shift();
  }

  /** Returns the 99th percentile of the delays since the last call. */
  takePercentileMs(): number {
    const micros = this.#delayMicros.percentile(99);
    this.#delayMicros.reset();
    return micros / 1_000;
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
    return Math.max(0, nowMs - this.#dueMs);
  }
}

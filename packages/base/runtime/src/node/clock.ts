// The clock port over `Date`, `performance` and Node's timers.

import type { Clock, Timer } from "../clock.ts";

/** The longest delay of `setTimeout`, which takes an int32. Longer delays chain several timers. */
const timerMsMax = 2_147_483_647;
/** The shortest delay for which a timer that is up to a millisecond later does no harm. */
const coarseMsMin = 20;
/** What to add to `performance.now()` so that its whole milliseconds are those by which Node runs timers. */
const phaseMs = (process.hrtime()[1] / 1e6 - performance.now()) % 1;

/**
 * Returns the delay to pass to `setTimeout`, which counts whole milliseconds. Long timers that are due together
 * then run in one event loop turn, and none runs early.
 */
export function timeoutMsOf(delayMs: number, nowMs: number): number {
  if (delayMs < coarseMsMin) return Math.ceil(delayMs);
  return Math.min(Math.ceil(nowMs + delayMs + phaseMs) - Math.floor(nowMs + phaseMs), timerMsMax);
}

class NodeTimer implements Timer {
  readonly #dueMs: number;
  readonly #callback: () => void;
  #handle: NodeJS.Timeout | undefined;

  constructor(delayMs: number, callback: () => void) {
    const nowMs = performance.now();
    this.#dueMs = nowMs + delayMs;
    this.#callback = callback;
    this.#arm(delayMs, nowMs);
  }

  cancel(): void {
    clearTimeout(this.#handle);
    this.#handle = undefined;
  }

  #arm(delayMs: number, nowMs: number): void {
    this.#handle = setTimeout(() => this.#fire(), timeoutMsOf(delayMs, nowMs));
  }

  #fire(): void {
    // A short timer may fire slightly early, which the port forbids.
    const nowMs = performance.now();
    if (nowMs < this.#dueMs) {
      this.#arm(this.#dueMs - nowMs, nowMs);
      return;
    }
    this.#handle = undefined;
    this.#callback();
  }
}

export const nodeClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  setTimer: (delayMs, callback) => new NodeTimer(delayMs, callback),
  defer: (callback) => void setImmediate(callback),
};

// The clock port over `Date`, `performance` and Node's timers.

import { alignedDelayMs, type Clock, type Timer } from "../clock.ts";

/** The longest delay of `setTimeout`, which takes an int32. Longer delays chain several timers. */
const timerMsMax = 2_147_483_647;
/** The shortest delay for which a timer that is up to a millisecond later does no harm. */
const coarseMsMin = 20;
/** What to add to `performance.now()` so that its whole milliseconds are those by which Node runs timers. */
const phaseMs = measurePhaseMs();

function measurePhaseMs(): number {
  // A delay between the two readings lowers the result, and the first use of `performance` loads a module.
  const readings = [1, 2, 3].map(() => Number(process.hrtime.bigint()) / 1e6 - performance.now());
  return Math.max(...readings) % 1;
}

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

/** Returns the delay to pass to `setTimeout` for a background check; see `alignedDelayMs`. */
export function alignedTimeoutMs(delayMs: number): number {
  return timeoutMsOf(alignedDelayMs(nodeClock, delayMs), performance.now());
}

/** Like `setInterval`, but shares wake-ups with other timers and does not keep the process alive. */
export function repeatInBackground(intervalMs: number, callback: () => void): Timer {
  const schedule = () => setTimeout(run, alignedTimeoutMs(intervalMs)).unref();
  function run(): void {
    handle = schedule();
    callback();
  }
  let handle: NodeJS.Timeout = schedule();
  return { cancel: () => clearTimeout(handle) };
}

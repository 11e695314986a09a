// The clock port over `Date`, `performance` and Node's timers.

import type { Clock, Timer } from "../clock.ts";

/** The longest delay of `setTimeout`, which takes an int32. Longer delays chain several timers. */
const timerMsMax = 2_147_483_647;

class NodeTimer implements Timer {
  readonly #dueMs: number;
  readonly #callback: () => void;
  #handle: NodeJS.Timeout | undefined;

  constructor(delayMs: number, callback: () => void) {
    this.#dueMs = performance.now() + delayMs;
    this.#callback = callback;
    this.#arm(delayMs);
  }

  cancel(): void {
    clearTimeout(this.#handle);
    this.#handle = undefined;
  }

  #arm(delayMs: number): void {
    this.#handle = setTimeout(() => this.#fire(), Math.min(Math.ceil(delayMs), timerMsMax));
  }

  #fire(): void {
    // Node rounds to milliseconds and may fire slightly early, which the port forbids.
    const leftMs = this.#dueMs - performance.now();
    if (leftMs > 0) {
      this.#arm(leftMs);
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

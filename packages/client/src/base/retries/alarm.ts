// One timer shared by many deadlines. It fires at the earliest, and its owner checks which are due.

import type { Clock, Timer } from "@varve/runtime";

export class Alarm {
  readonly #clock: Clock;
  readonly #onFire: () => void;
  #timer: Timer | undefined;
  #atMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, onFire: () => void) {
    this.#clock = clock;
    this.#onFire = onFire;
  }

  /** Makes the alarm fire no later than this monotonic time. */
  at(timeMs: number): void {
    if (timeMs >= this.#atMs) return;
    this.#timer?.cancel();
    this.#atMs = timeMs;
    this.#timer = this.#clock.setTimer(Math.max(0, timeMs - this.#clock.monotonicMs()), () => {
      this.cancel();
      this.#onFire();
    });
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#atMs = Number.POSITIVE_INFINITY;
  }
}

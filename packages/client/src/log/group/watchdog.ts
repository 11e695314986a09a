// A time limit that is restarted for every record, without a new timer each time.

import type { Clock } from "@varve/runtime";
import { Alarm } from "../../base/retries/alarm.ts";

export class Watchdog {
  readonly #alarm: Alarm;
  #deadlineMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, expired: () => void) {
    this.#alarm = new Alarm(clock, () =>
      clock.monotonicMs() < this.#deadlineMs ? this.#alarm.at(this.#deadlineMs) : expired(),
    );
  }

  /**
   * Starts or restarts the time limit.
   * @param deadlineMs when it runs out, on the monotonic clock.
   */
  start(deadlineMs: number): void {
    this.#deadlineMs = deadlineMs;
    this.#alarm.at(deadlineMs);
  }

  stop(): void {
    this.#deadlineMs = Number.POSITIVE_INFINITY;
  }

  /** Cancels the timer, which would keep the process alive. */
  dispose(): void {
    this.#alarm.cancel();
  }
}

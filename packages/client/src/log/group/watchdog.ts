// A time limit that is restarted for every record, without a new timer each time. It also notices a slow call.

import type { Clock } from "@varve/runtime";
import { Alarm } from "../../base/retries/alarm.ts";

/** A handler call or loop body that runs for this long is reported to the cluster as a wait. */
const slowCallMs = 60_000;

export class Watchdog {
  readonly #alarm: Alarm;
  #deadlineMs = Number.POSITIVE_INFINITY;
  #slowAtMs = Number.POSITIVE_INFINITY;

  /** @param slow is called with the call's start in Unix milliseconds, once the call has run for `slowCallMs`. */
  constructor(clock: Clock, expired: () => void, slow: (sinceMs: number) => void) {
    this.#alarm = new Alarm(clock, () => {
      const nowMs = clock.monotonicMs();
      if (nowMs >= this.#deadlineMs) return expired();
      if (nowMs >= this.#slowAtMs) {
        slow(clock.wallMs() - (nowMs - this.#slowAtMs) - slowCallMs);
        this.#slowAtMs = Number.POSITIVE_INFINITY;
      }
      this.#alarm.at(Math.min(this.#deadlineMs, this.#slowAtMs));
    });
  }

  /**
   * Starts or restarts the time limit.
   * @param nowMs the time on the monotonic clock.
   */
  start(nowMs: number, limitMs: number): void {
    this.#deadlineMs = nowMs + limitMs;
    this.#slowAtMs = nowMs + slowCallMs;
    this.#alarm.at(Math.min(this.#deadlineMs, this.#slowAtMs));
  }

  stop(): void {
    this.#slowAtMs = Number.POSITIVE_INFINITY;
    this.#deadlineMs = Number.POSITIVE_INFINITY;
  }

  /** Cancels the timer, which would keep the process alive. */
  dispose(): void {
    this.#alarm.cancel();
  }
}

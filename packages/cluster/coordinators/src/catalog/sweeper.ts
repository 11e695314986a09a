// Times the steps in which a shard removes expired entries and those of fenced owners.

import { failureOf } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

/** The longest wait between checks for expired entries. Expiry is in wall time, which can jump. */
const waitMsMax = 10_000;
const backoffMs = 500;

export class Sweeper {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #step: () => Promise<number>;
  #timer: Timer | undefined;
  /** The Unix time at which the next step of removing entries is due; Infinity if none is. */
  #dueMs = Number.POSITIVE_INFINITY;
  #isRunning = false;

  /**
   * Creates the timer that removes expired catalog entries. Nothing is scheduled until `runBy` is called.
   * @param step removes some entries, and resolves to the Unix time at which it is due again. A step that fails is
   * repeated.
   */
  constructor(clock: Clock, signal: AbortSignal, step: () => Promise<number>) {
    this.#clock = clock;
    this.#signal = signal;
    this.#step = step;
    signal.addEventListener("abort", () => this.#timer?.cancel());
  }

  /**
   * Schedules a step of removing expired catalog entries for no later than `dueMs`, or for when the running step
   * has ended.
   */
  runBy(dueMs: number): void {
    if (dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    if (!this.#isRunning) this.#setTimer(0);
  }

  #setTimer(delayMsMin: number): void {
    this.#timer?.cancel();
    if (this.#signal.aborted || this.#dueMs === Number.POSITIVE_INFINITY) return;
    const delayMs = Math.min(waitMsMax, Math.max(delayMsMin, this.#dueMs - this.#clock.wallMs()));
    this.#timer = this.#clock.setTimer(delayMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    this.#dueMs = Number.POSITIVE_INFINITY;
    const nextMs = await this.#step().catch(failureOf);
    const hasFailed = typeof nextMs !== "number";
    this.#dueMs = hasFailed ? 0 : Math.min(this.#dueMs, nextMs);
    this.#isRunning = false;
    this.#setTimer(hasFailed ? backoffMs : 0);
  }
}

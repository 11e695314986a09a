// Queues the streams of a user who is over a byte-rate quota, and resumes them in arrival order.

import { getOrInsert } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import { quotaDebtMsMax } from "../limits.ts";

/** How often a throttled user's quota is checked again, so that a raised quota takes effect. */
const recheckMs = 1_000;

export class Throttle {
  readonly quota: RateQuota;
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #timer: Timer | undefined;

  constructor(clock: Clock, quota: RateQuota) {
    this.#clock = clock;
    this.quota = quota;
  }

  get hasWaiters(): boolean {
    return this.#waiting.size > 0;
  }

  /** Whether the user's quota makes a stream wait before it grants flow-control credit or starts a read. */
  get isBlocked(): boolean {
    return this.hasWaiters || this.quota.delayMs() > 0;
  }

  /**
   * Whether the user is so far over the quota that even requests that were already admitted must wait. That
   * happens if many ran at once.
   */
  get isOverdrawn(): boolean {
    return this.quota.delayMs() > quotaDebtMsMax;
  }

  /**
   * Queues a stream that waits for the quota, and calls `resume` once when it is first in line and the user is
   * within the quota. Waiting again keeps its place.
   */
  wait(resume: () => void): void {
    this.#waiting.add(resume);
    this.#schedule();
  }

  isWaiting(resume: () => void): boolean {
    return this.#waiting.has(resume);
  }

  cancel(resume: () => void): void {
    if (!this.#waiting.delete(resume) || this.hasWaiters) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /**
   * Schedules the next waiting stream. Each timer resumes one, so that its bytes are charged before the next one's
   * turn.
   */
  #schedule(): void {
    this.#timer ??= this.#clock.setTimer(Math.min(recheckMs, this.quota.delayMs()), () => {
      this.#timer = undefined;
      if (this.quota.delayMs() === 0) {
        const [resume] = this.#waiting;
        this.#waiting.delete(resume!);
        resume!();
      }
      if (this.hasWaiters) this.#schedule();
    });
  }
}

/** One throttle per quota, which all connections of a user share. */
export class Throttles {
  readonly #clock: Clock;
  readonly #byQuota = new WeakMap<RateQuota, Throttle>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  of(quota: RateQuota): Throttle {
    return getOrInsert(this.#byQuota, quota, () => new Throttle(this.#clock, quota));
  }
}

// Bounds how long a subscription can delay this node's publishers. After one late or failed delivery they stop
// waiting for it, until a delivery succeeds in time.

import { InvariantError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { snsClusterSubscriptionsMax, snsDeliveryWaitMsMax } from "../limits.ts";

/**
 * Tries to deliver to one subscription.
 * @returns whether `deliver` has succeeded. If not, it has failed, is still running, or was not called.
 */
type Attempt = (subscription: string, deliver: () => Promise<void>) => Promise<boolean>;

export class Stalls {
  readonly #clock: Clock;
  /** The stalled subscriptions. Each starts one delivery at a time, so that its copies do not pile up in memory. */
  readonly #stalled = new Map<string, "busy" | "idle">();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns the function with which one SNS publish tries its deliveries, and starts that publish's time limit.
   * After the limit, its further deliveries run without being awaited.
   */
  forPublish(): Attempt {
    const untilMs = this.#clock.monotonicMs() + snsDeliveryWaitMsMax;
    return async (subscription, deliver) => {
      const state = this.#stalled.get(subscription);
      if (state === undefined && this.#clock.monotonicMs() < untilMs) return this.#run(subscription, deliver);
      if (state !== "busy") {
        this.#mark(subscription, "busy");
        void this.#run(subscription, deliver);
      }
      return false;
    };
  }

  #run(subscription: string, deliver: () => Promise<void>): Promise<boolean> {
    return new Promise((resolve, reject) => {
      let isLate = false;
      const timer = this.#clock.setTimer(snsDeliveryWaitMsMax, () => {
        isLate = true;
        this.#mark(subscription, "busy");
        resolve(false);
      });
      const end = (error: unknown) => {
        timer.cancel();
        if (error instanceof InvariantError) return reject(error);
        if (error !== undefined || isLate) this.#mark(subscription, "idle");
        else this.#stalled.delete(subscription);
        resolve(error === undefined);
      };
      // The sweeper logs a failure that lasts.
      deliver().then(end, end);
    });
  }

  #mark(subscription: string, state: "busy" | "idle"): void {
    // Deleted subscriptions would otherwise stay forever. A forgotten stall costs one more wait.
    if (this.#stalled.size >= snsClusterSubscriptionsMax) this.#stalled.clear();
    this.#stalled.set(subscription, state);
  }
}

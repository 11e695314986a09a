// Lets a request stop waiting for a read from the object store, so that it can serve its other partitions.

import { ClusterError, type Failure, failureOf } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** Requests get the error of a read that they left behind for this long. Then one tries again. */
const failureMs = 1_000;

export class SlowRead {
  /** Whether a read is going on in the background. */
  isPending = false;
  readonly #clock: Clock;
  readonly #onSettled: () => void;
  #failed: { readonly failure: Failure; readonly untilMs: number } | undefined;

  constructor(clock: Clock, onSettled: () => void) {
    this.#clock = clock;
    this.#onSettled = onSettled;
  }

  /**
   * Starts a read, unless one is pending, and waits for at most `waitMs`.
   * @throws {ClusterError}
   */
  async run(start: () => Promise<void>, waitMs: number): Promise<void> {
    const clock = this.#clock;
    if (this.isPending) return;
    if (this.#failed !== undefined && clock.monotonicMs() < this.#failed.untilMs)
      throw new ClusterError(this.#failed.failure.code, this.#failed.failure.message);
    const reading = start().then(() => true);
    const timeout = Promise.withResolvers<boolean>();
    const timer = clock.setTimer(waitMs, () => timeout.resolve(false));
    if (await Promise.race([reading, timeout.promise]).finally(() => timer.cancel())) return;
    this.isPending = true;
    void reading
      .catch((error: unknown) => {
        this.#failed = { failure: failureOf(error), untilMs: clock.monotonicMs() + failureMs };
      })
      .then(() => {
        this.isPending = false;
        this.#onSettled();
      });
  }
}

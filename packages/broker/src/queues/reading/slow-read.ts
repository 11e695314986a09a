// Lets a request stop waiting for a read from the object store, so that it can serve its other partitions.

import { ClusterError, type Failure, failureOf } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** How long requests get the error of a failed background read from the object store, before one tries again. */
const failureMs = 1_000;

/**
 * Lets a request stop waiting for a read from the object store, so that a slow store does not delay its
 * other partitions. The read is *absent*, *awaited* by a request, *pending* in the background, or
 * recently *failed*.
 */
export class SlowRead {
  /** Whether a read from the object store is continuing in the background, after its request stopped waiting. */
  isPending = false;
  readonly #clock: Clock;
  readonly #onSettled: () => void;
  #failed: { readonly failure: Failure; readonly untilMs: number } | undefined;

  constructor(clock: Clock, onSettled: () => void) {
    this.#clock = clock;
    this.#onSettled = onSettled;
  }

  /**
   * Starts a read, unless one is pending, and waits for at most `waitMs`. A slower read then sets
   * `isPending`.
   * @throws {ClusterError} the error of this read, or of a background read that has just failed.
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

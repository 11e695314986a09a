// Explains the hang of a test that awaits a client call without advancing virtual time.

import { emitWarning } from "@varve/runtime/node";
import { realTimers } from "./real-timers.ts";

/**
 * The real time after which a test is warned that virtual time is stopped. It is below the default timeouts of
 * Vitest and Jest.
 */
export const stallWarningMs = 2_000;

const message =
  "the test cluster's virtual clock has been stopped for 2 s, and its clients make no progress meanwhile. " +
  "Wrap each client call that you await in cluster.run(), or advance time with cluster.pass()";

export class StallWarning {
  #timer: NodeJS.Timeout | undefined;
  #waiters = 0;
  #hasWarned = false;

  /**
   * Suspends the warning about stopped virtual time until `wait` settles, since time advances during the wait.
   * @param hasClients whether any client exists whose calls could hang afterwards.
   */
  async during<Value>(wait: Promise<Value>, hasClients: () => boolean): Promise<Value> {
    this.#waiters += 1;
    this.cancel();
    try {
      return await wait;
    } finally {
      this.#waiters -= 1;
      if (this.#waiters === 0 && !this.#hasWarned)
        this.#timer = realTimers.setTimeout(() => this.#warn(hasClients()), stallWarningMs).unref();
    }
  }

  /**
   * Notes that work has been scheduled. If virtual time is stopped, the process must then live long enough to warn
   * of it.
   */
  noteWork(): void {
    this.#timer?.ref();
  }

  cancel(): void {
    realTimers.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #warn(hasClients: boolean): void {
    this.#hasWarned = hasClients;
    if (hasClients) emitWarning(message);
  }
}

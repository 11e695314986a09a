// Bounds the number of concurrent calls. Waiting calls start in arrival order.

import { abandonable } from "../retries/deadline.ts";

export class CallLimiter {
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(concurrency: number) {
    this.#free = concurrency;
  }

  /** @throws the signal's reason if it aborts while the call waits; what `call` throws. */
  async run<T>(call: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const { promise: started, resolve: start } = Promise.withResolvers<void>();
    try {
      if (this.#free > 0) {
        this.#free -= 1;
      } else {
        this.#waiting.add(start);
        await abandonable(started, signal);
      }
      return await call();
    } finally {
      // A call that is still in the queue never held a slot.
      if (!this.#waiting.delete(start)) this.#release();
    }
  }

  #release(): void {
    const [next] = this.#waiting;
    if (next === undefined) {
      this.#free += 1;
    } else {
      this.#waiting.delete(next);
      next();
    }
  }
}

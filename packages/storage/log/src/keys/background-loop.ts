// Repeats a step in the background for as long as it finds work.

import { ClusterError } from "@varve/model";
import { type Clock, DiskError, type Semaphore, type Timer, turn } from "@varve/runtime";

export const retryMs = 1_000;

export class BackgroundLoop {
  /** The error of the last step, which is tried again after `retryMs`. */
  problem: string | undefined;
  readonly #clock: Clock;
  readonly #permits: Semaphore;
  readonly #step: () => Promise<boolean>;
  #running: Promise<void> | undefined;
  #retry: Timer | undefined;
  #isWoken = false;
  #isClosed = false;

  /**
   * @param permits bounds the steps that all logs run at once.
   * @param step returns whether there may be more to do.
   */
  constructor(clock: Clock, permits: Semaphore, step: () => Promise<boolean>) {
    this.#clock = clock;
    this.#permits = permits;
    this.#step = step;
  }

  /** Runs the step again soon, unless it waits for a retry. */
  wake(): void {
    this.#isWoken = true;
    if (!this.#isClosed && this.#retry === undefined) this.#running ??= this.#run();
  }

  /** Resolves once no step runs. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#retry?.cancel();
    await this.#running;
  }

  async #run(): Promise<void> {
    try {
      do {
        await turn(this.#clock);
        this.#isWoken = false;
        if (await this.#permits.run(async () => !this.#isClosed && this.#step())) this.#isWoken = true;
        this.problem = undefined;
      } while (this.#isWoken && !this.#isClosed);
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof ClusterError)) throw error;
      this.problem = error.message;
      if (this.#isClosed) return;
      this.#retry = this.#clock.setTimer(retryMs, () => {
        this.#retry = undefined;
        this.wake();
      });
    } finally {
      this.#running = undefined;
    }
  }
}

// Reads a queue's log although no worker asks for jobs, for as long as a condition holds.

import { failureOf } from "@varve/model";
import { type Clock, turn } from "@varve/runtime";

const retryMs = 1_000;

/**
 * Repeats a log read while a condition holds. It is *idle*, *reading*, or *backing off* after a failed
 * read, so that an unreadable log does not cause a busy loop.
 */
export class BackgroundReader {
  readonly #clock: Clock;
  readonly #shouldRead: () => boolean;
  readonly #step: () => Promise<void>;
  #isReading = false;
  /** The monotonic time before which no new read starts, because the last read failed. */
  #retryAtMs = 0;

  /**
   * Creates a loop of background log reads, which stays idle until `start`.
   * @param shouldRead returns whether to continue. It must be false if nothing can be read, or the loop would
   * spin.
   * @param step makes one read. It must reject once the queue is unloaded.
   */
  constructor(clock: Clock, shouldRead: () => boolean, step: () => Promise<void>) {
    this.#clock = clock;
    this.#shouldRead = shouldRead;
    this.#step = step;
  }

  start(): void {
    if (this.#isReading || !this.#shouldRead() || this.#clock.monotonicMs() < this.#retryAtMs) return;
    this.#isReading = true;
    void this.#read();
  }

  async #read(): Promise<void> {
    try {
      // The caller may be in the middle of a change.
      for (await turn(this.#clock); this.#shouldRead(); await turn(this.#clock)) await this.#step();
    } catch (error) {
      // A worker or a status reports why the log is unreadable.
      failureOf(error);
      this.#retryAtMs = this.#clock.monotonicMs() + retryMs;
    }
    this.#isReading = false;
  }
}

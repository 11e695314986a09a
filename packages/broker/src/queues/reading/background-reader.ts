// Reads a queue's new records although no worker asks for jobs, for as long as a condition holds.

import { failureOf } from "@varve/model";
import { type Clock, turn } from "@varve/runtime";
import type { ExpiringQueue } from "./expiry-reader.ts";

/** The members of `LoadedQueue` that `BackgroundReader` uses. */
type ReadQueue = Pick<ExpiringQueue, "jobs" | "advance" | "scan" | "changed">;

const retryMs = 1_000;

/**
 * Turns a queue's new records into jobs although no worker asks for any, while a condition holds. It is
 * *idle*, *reading*, or *backing off* after a failed read, so that an unreadable log does not cause a
 * busy loop.
 */
export class BackgroundReader {
  readonly #queue: ReadQueue;
  readonly #clock: Clock;
  readonly #shouldRead: () => boolean;
  #isReading = false;
  /** The monotonic time before which no new read starts, because the last read failed. */
  #retryAtMs = 0;

  /** @param shouldRead whether to read on. It must be false if nothing can be read, or the reader would spin. */
  constructor(queue: ReadQueue, clock: Clock, shouldRead: () => boolean) {
    this.#queue = queue;
    this.#clock = clock;
    this.#shouldRead = shouldRead;
  }

  start(): void {
    if (this.#isReading || !this.#shouldRead() || this.#clock.monotonicMs() < this.#retryAtMs) return;
    this.#isReading = true;
    void this.#read();
  }

  async #read(): Promise<void> {
    const queue = this.#queue;
    try {
      // The caller may be in the middle of a change.
      for (await turn(this.#clock); this.#shouldRead(); await turn(this.#clock)) {
        await queue.scan({ isAhead: queue.jobs.hasCandidates(queue.advance()) });
        queue.changed();
      }
    } catch (error) {
      // A worker or a status reports why the log is unreadable.
      failureOf(error);
      this.#retryAtMs = this.#clock.monotonicMs() + retryMs;
    }
    this.#isReading = false;
  }
}

// Reads past the records that a queue's filter excludes while no worker does. Otherwise they would count as
// unfinished jobs: they would hold retention back, or be reported as lost when a size limit removes them.

import { failureOf } from "@varve/model";
import { type Clock, turn } from "@varve/runtime";
import type { ExpiringQueue } from "./expiry-reader.ts";

/** The members of `LoadedQueue` that it uses. */
type FilteredQueue = Pick<ExpiringQueue, "jobs" | "advance" | "scan" | "changed"> & { readonly canScan: boolean };

export class FilterReader {
  readonly #queue: FilteredQueue;
  readonly #clock: Clock;
  #isReading = false;

  constructor(queue: FilteredQueue, clock: Clock) {
    this.#queue = queue;
    this.#clock = clock;
  }

  /** Reads in the background, up to the first job or the end of the log. */
  start(): void {
    if (this.#isReading || this.#queue.jobs.settings["share.filter"] === "") return;
    this.#isReading = true;
    // A worker or a status reports why the log is unreadable.
    void this.#read()
      .catch(failureOf)
      .then(() => {
        this.#isReading = false;
      });
  }

  async #read(): Promise<void> {
    const queue = this.#queue;
    while (queue.canScan && !queue.jobs.hasCandidates(queue.advance())) {
      await queue.scan({ isAhead: false });
      queue.changed();
      await turn(this.#clock);
    }
  }
}

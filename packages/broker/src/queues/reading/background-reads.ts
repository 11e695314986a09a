// The reads of a queue's log that no worker asks for.

import type { Clock } from "@varve/runtime";
import { instant } from "../queue-context.ts";
import { BackgroundReader } from "./background-reader.ts";
import { type ExpiringQueue, ExpiryReader } from "./expiry-reader.ts";

/**
 * The view of a loaded queue partition that `BackgroundReads` needs to decide on log reads and to start them.
 * `LoadedQueue` implements it.
 */
interface ReadQueue extends ExpiringQueue {
  readonly canScan: boolean;
}

export class BackgroundReads {
  readonly expiries: ExpiryReader;
  /**
   * The background reader that reads the log up to the next ready job. Only a request for the queue's status
   * starts it.
   */
  readonly backlog: BackgroundReader;
  readonly #queue: ReadQueue;
  readonly #duplicates: BackgroundReader;
  readonly #steps: BackgroundReader;

  constructor(clock: Clock, queue: ReadQueue) {
    const { jobs } = queue;
    this.#queue = queue;
    this.expiries = new ExpiryReader(queue, clock);
    const read = () => this.#read();
    // A record is a duplicate only if its original is unfinished when it is read, so it must be read on
    // arrival.
    this.#duplicates = new BackgroundReader(clock, () => jobs.hasDeduplication && queue.canReadAhead, read);
    this.#steps = new BackgroundReader(
      clock,
      () => queue.source.steps.isBehind,
      async () => {
        queue.advance();
        await queue.source.followSteps();
        queue.changed();
      },
    );
    // Unread records that the filter excludes would count as jobs, and hold retention back. Unread
    // delayed jobs would count as ready.
    const needsReading = () => jobs.settings["share.filter"] !== "" || jobs.counts.jobs > jobs.counts.locked;
    this.backlog = new BackgroundReader(
      clock,
      () => needsReading() && queue.canScan && !jobs.hasCandidates(instant(clock)),
      read,
    );
  }

  /**
   * Starts the queue's background log reads that are needed now. Call when records have arrived, or jobs have
   * changed.
   */
  start(): void {
    this.expiries.schedule();
    this.#duplicates.start();
    this.#steps.start();
  }

  async #read(): Promise<void> {
    const queue = this.#queue;
    await queue.scan({ isAhead: queue.jobs.hasCandidates(queue.advance()) });
    queue.changed();
  }
}

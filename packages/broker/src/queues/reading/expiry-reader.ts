// Reads ahead to the records that expire, so that their dead letters are on time although no worker asks
// for jobs. Only a queue with `share.expired.dead.letter` pays for it.

import type { Instant, JobQueue } from "@varve/coordinators";
import { failureOf } from "@varve/model";
import { type Clock, type Timer, turn } from "@varve/runtime";
import type { QueuePlace } from "../queue-context.ts";
import type { QueueSource, Reading } from "./queue-source.ts";

/**
 * The view of a loaded queue partition that `ExpiryReader` needs to find expired records and turn them into jobs.
 * `LoadedQueue` implements it.
 */
export interface ExpiringQueue {
  readonly place: QueuePlace;
  readonly jobs: JobQueue;
  readonly source: QueueSource;
  readonly canReadAhead: boolean;
  advance(): Instant;
  scan(options: { readonly isAhead: boolean }): Reading;
  changed(): void;
}

/**
 * The wait before new records are searched for expiry times. A worker usually reads them first, saving
 * the search.
 */
const searchDelayMs = 20;
const retryMs = 1_000;

/**
 * Turns unread records into jobs when they expire, so that their dead letters are on time even without a
 * worker. It is *idle*, *waiting* on one timer for the earliest known expiry, or *reading*.
 */
export class ExpiryReader {
  readonly #queue: ExpiringQueue;
  readonly #clock: Clock;
  #timer: { readonly handle: Timer; readonly atMs: number } | undefined;
  #isReading = false;
  /** The monotonic time before which no new read starts, because the last read failed. */
  #retryAtMs = 0;

  constructor(queue: ExpiringQueue, clock: Clock) {
    this.#queue = queue;
    this.#clock = clock;
  }

  get isEnabled(): boolean {
    return this.#queue.jobs.settings["share.expired.dead.letter"] && !this.#queue.place.signal.aborted;
  }

  /** Sets the timer for the next search for expired records. Call whenever the log or the queue has changed. */
  schedule(): void {
    if (!this.#isReading && this.isEnabled && this.#queue.canReadAhead) this.#setTimer();
  }

  stop(): void {
    this.#timer?.handle.cancel();
    this.#timer = undefined;
  }

  #setTimer(): void {
    const { backlogScanner } = this.#queue.source;
    const nowMs = this.#clock.monotonicMs();
    const dueInMs = Math.min(
      backlogScanner.firstExpiryMs - this.#clock.wallMs(),
      backlogScanner.hasUnread ? searchDelayMs : Infinity,
    );
    const atMs = Math.max(nowMs + Math.min(Math.max(0, dueInMs), 3_600_000), this.#retryAtMs);
    if (dueInMs === Infinity || (this.#timer !== undefined && this.#timer.atMs <= atMs)) return;
    this.stop();
    this.#timer = { handle: this.#clock.setTimer(Math.ceil(atMs - nowMs), () => void this.#read()), atMs };
  }

  async #read(): Promise<void> {
    const queue = this.#queue;
    const { backlogScanner } = queue.source;
    this.#timer = undefined;
    this.#isReading = true;
    try {
      while (this.isEnabled && queue.canReadAhead) {
        if (backlogScanner.firstExpiryMs <= queue.advance().wallMs) await queue.scan({ isAhead: true });
        else if (backlogScanner.hasUnread) await backlogScanner.step();
        else break;
        queue.changed();
        await turn(this.#clock);
      }
    } catch (error) {
      // A worker or a status reports why the log is unreadable.
      failureOf(error);
      this.#retryAtMs = this.#clock.monotonicMs() + retryMs;
    }
    this.#isReading = false;
    this.schedule();
  }
}

// The limits that all entries of one call about keys share.

import { type Clock, Semaphore, TimeSlicer } from "@varve/runtime";

/** The size of a call's records. Only its first record may exceed it. */
const responseBytesMax = 4_194_304;
/** The most entries of one call that read the log at once. */
const searchesMax = 8;

export class CallBudget {
  /** A search holds a permit, since it holds a batch in memory. */
  readonly searches: Semaphore = new Semaphore(searchesMax);
  /** Shared, because many short searches of cached batches would otherwise never yield. */
  readonly slicer: TimeSlicer;
  /** The monotonic time at which the call's `maxWaitMs` ends. */
  readonly deadlineMs: number;
  /** How much of the log the call's searches have read. */
  readBytes = 0;
  readonly #clock: Clock;
  #responseBytes = 0;

  constructor(clock: Clock, maxWaitMs: number) {
    this.#clock = clock;
    this.slicer = new TimeSlicer(clock);
    this.deadlineMs = clock.monotonicMs() + maxWaitMs;
  }

  get isLate(): boolean {
    return this.#clock.monotonicMs() > this.deadlineMs;
  }

  /** Counts a record of the response. @returns false if it does not fit. */
  reserve(bytes: number): boolean {
    if (this.#responseBytes > 0 && this.#responseBytes + bytes > responseBytesMax) return false;
    this.#responseBytes += bytes;
    return true;
  }
}

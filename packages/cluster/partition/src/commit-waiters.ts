// Queues `acks=all` writes until the high watermark reaches their end offset.
// Offsets arrive in order except for retried batches, which are inserted by a backward scan.

import type { Failure, Offset } from "@varve/model";

/** Called once when a wait for a commit ends. `failure` is undefined if the high watermark has reached the offset. */
export type CommitCallback = (failure: Failure | undefined) => void;

export interface CommitWait {
  cancel(): void;
}

class Waiter implements CommitWait {
  readonly end: Offset;
  readonly #waiters: CommitWaiters;
  #done: CommitCallback | undefined;

  constructor(waiters: CommitWaiters, end: Offset, done: CommitCallback) {
    this.#waiters = waiters;
    this.end = end;
    this.#done = done;
  }

  get isSettled(): boolean {
    return this.#done === undefined;
  }

  settle(failure: Failure | undefined): void {
    const done = this.#done;
    this.#done = undefined;
    done?.(failure);
  }

  cancel(): void {
    if (this.#done === undefined) return;
    this.#done = undefined;
    this.#waiters.cancelled();
  }
}

/** Cancelled waiters are purged once they outnumber both this limit and the live waiters. */
const cancelledMax = 64;

export class CommitWaiters {
  #waiters: Waiter[] = [];
  #first = 0;
  #cancelled = 0;

  get count(): number {
    return this.#waiters.length - this.#first - this.#cancelled;
  }

  /**
   * Registers a wait for a commit.
   * @param end the high watermark that `done` waits for.
   */
  add(end: Offset, done: CommitCallback): CommitWait {
    const waiters = this.#waiters;
    const last = waiters.length > this.#first ? waiters[waiters.length - 1] : undefined;
    const waiter = new Waiter(this, end, done);
    if (last === undefined || last.end <= end) {
      waiters.push(waiter);
      return waiter;
    }
    let at = waiters.length;
    while (at > this.#first && waiters[at - 1]!.end > end) at -= 1;
    waiters.splice(at, 0, waiter);
    return waiter;
  }

  /**
   * Counts a cancelled wait, and purges such waits once there are many. That bounds memory while the high
   * watermark is stuck.
   */
  cancelled(): void {
    this.#cancelled += 1;
    if (this.#cancelled <= Math.max(cancelledMax, this.count)) return;
    this.#waiters = this.#waiters.slice(this.#first).filter(({ isSettled }) => !isSettled);
    this.#first = 0;
    this.#cancelled = 0;
  }

  /** Completes, in order, all waiters at or below `highWatermark`. */
  release(highWatermark: Offset): void {
    const waiters = this.#waiters;
    while (this.#first < waiters.length && waiters[this.#first]!.end <= highWatermark) {
      const waiter = waiters[this.#first]!;
      this.#first += 1;
      if (waiter.isSettled) this.#cancelled -= 1;
      else waiter.settle(undefined);
    }
    this.#compact();
  }

  fail(failure: Failure): void {
    const left = this.#waiters.slice(this.#first);
    this.#waiters = [];
    this.#first = 0;
    this.#cancelled = 0;
    for (const waiter of left) waiter.settle(failure);
  }

  #compact(): void {
    // An emptied array allocates again with its next item.
    if (this.#first === this.#waiters.length && this.#first >= 16) {
      this.#waiters.length = 0;
      this.#first = 0;
    } else if (this.#first > 1024) {
      this.#waiters.splice(0, this.#first);
      this.#first = 0;
    }
  }
}

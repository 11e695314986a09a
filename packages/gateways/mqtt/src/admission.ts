// Bounds the CONNECTs that a node works on at once, so that a storm cannot slow all of them past their deadlines.
// The newest goes first: the oldest clients are about to give up, and the work for them would be wasted.

import type { Clock } from "@varve/runtime";
import { withDeadline } from "./deadline.ts";
import { admittedMax, admittedMsMax } from "./limits.ts";

/** A CONNECT that waits for the node's limit on concurrent CONNECTs, as a node of a doubly linked list. */
interface Waiter {
  readonly admit: () => void;
  older: Waiter | undefined;
  newer: Waiter | undefined;
}

export class Admission {
  readonly #clock: Clock;
  #admitted = 0;
  #newest: Waiter | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs the `work` of a CONNECT once the node's limit on concurrent CONNECTs allows it.
   * @throws {ClusterError} REQUEST_TIMED_OUT if that takes too long; the signal's reason.
   */
  async run<Result>(signal: AbortSignal, work: () => Promise<Result>): Promise<Result> {
    if (this.#admitted < admittedMax) this.#admitted += 1;
    else await withDeadline(this.#clock, "other clients were connecting", signal, (within) => this.#wait(within));
    let isCounted = true;
    const leave = () => {
      if (!isCounted) return;
      isCounted = false;
      if (this.#newest === undefined) this.#admitted -= 1;
      else this.#newest.admit();
    };
    // Those that wait for a hung node must not keep the others out.
    const timer = this.#clock.setTimer(admittedMsMax, leave);
    try {
      return await work();
    } finally {
      timer.cancel();
      leave();
    }
  }

  #wait(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = () => {
        signal.removeEventListener("abort", end);
        if (waiter.older !== undefined) waiter.older.newer = waiter.newer;
        if (waiter.newer !== undefined) waiter.newer.older = waiter.older;
        else this.#newest = waiter.older;
        if (signal.aborted) reject(signal.reason);
        else resolve();
      };
      const waiter: Waiter = { admit: end, older: this.#newest, newer: undefined };
      if (this.#newest !== undefined) this.#newest.newer = waiter;
      this.#newest = waiter;
      signal.addEventListener("abort", end);
    });
  }
}

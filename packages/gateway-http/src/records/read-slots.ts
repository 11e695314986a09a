// Limits how many pages are read at a time, since each holds its fetched batches in memory.

import { gatewayRequestMs } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { withinDeadline } from "../deadline.ts";
import { concurrentReadsMax, spareReadsMax, waitingReadsMax } from "../limits.ts";

/** A read that waits for its user's quota keeps its slot, so a user with no read in progress may take a spare one. */
export class ReadSlots {
  #running = 0;
  readonly #runningByUser = new Map<string, number>();
  /** Each with its user, oldest first. */
  readonly #waiting = new Map<() => void, string>();

  /** Runs `read` in its turn, and fails if the wait and the read take too long together. */
  run<Result>(user: string, signal: AbortSignal, read: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    return withinDeadline(gatewayRequestMs, "reading the records", signal, async (within) => {
      if (!this.#take(user)) await this.#wait(user, within);
      try {
        return await read(within);
      } finally {
        this.#release(user);
      }
    });
  }

  #take(user: string): boolean {
    const own = this.#runningByUser.get(user) ?? 0;
    if (this.#running >= concurrentReadsMax + (own === 0 ? spareReadsMax : 0)) return false;
    this.#running += 1;
    this.#runningByUser.set(user, own + 1);
    return true;
  }

  #wait(user: string, signal: AbortSignal): Promise<void> {
    if (this.#waiting.size >= waitingReadsMax) {
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", `${waitingReadsMax} reads are waiting on this node, which is the limit`);
    }
    return new Promise((resolve, reject) => {
      this.#waiting.set(resolve, user);
      signal.addEventListener("abort", () => this.#waiting.delete(resolve) && reject(signal.reason));
    });
  }

  #release(user: string): void {
    const own = this.#runningByUser.get(user)! - 1;
    this.#running -= 1;
    if (own === 0) this.#runningByUser.delete(user);
    else this.#runningByUser.set(user, own);
    for (const [start, waiter] of this.#waiting) {
      if (!this.#take(waiter)) continue;
      this.#waiting.delete(start);
      start();
    }
  }
}

// Limits how many pages are read at a time, since each holds its fetched batches in memory.

import { gatewayRequestMs } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { withinDeadline } from "../deadline.ts";
import { concurrentReadsMax, waitingReadsMax } from "../limits.ts";

export class ReadSlots {
  #running = 0;
  /** Oldest first. */
  readonly #waiting = new Set<() => void>();

  /** Runs `read` in its turn, and fails if the wait and the read take too long together. */
  run<Result>(signal: AbortSignal, read: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    return withinDeadline(gatewayRequestMs, "reading the records", signal, async (within) => {
      if (this.#running < concurrentReadsMax) this.#running += 1;
      else await this.#wait(within);
      try {
        return await read(within);
      } finally {
        this.#release();
      }
    });
  }

  #wait(signal: AbortSignal): Promise<void> {
    if (this.#waiting.size >= waitingReadsMax) {
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", `${waitingReadsMax} reads are waiting on this node, which is the limit`);
    }
    return new Promise((resolve, reject) => {
      this.#waiting.add(resolve);
      signal.addEventListener("abort", () => this.#waiting.delete(resolve) && reject(signal.reason));
    });
  }

  #release(): void {
    const [next] = this.#waiting;
    if (next === undefined) this.#running -= 1;
    else if (this.#waiting.delete(next)) next();
  }
}

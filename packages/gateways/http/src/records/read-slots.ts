// Limits how many pages are read at a time, since each holds its fetched batches in memory.

import { FairPool, gatewayRequestMs } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import type { Caller } from "../access/caller.ts";
import { withinDeadline } from "../deadline.ts";
import { concurrentReadsMax, spareReadsMax, waitingReadsMax } from "../limits.ts";
import { HttpError } from "../problem.ts";

type Reader = Pick<Caller, "holder" | "signal" | "fetchQuota">;

/**
 * Limits how many pages of records are read at a time. A read that waits for its user's quota still counts, so a
 * few extra reads are allowed for users who have none in progress.
 */
export class ReadSlots {
  #running = 0;
  readonly #runningByHolder = new Map<string, number>();
  /** The reads that wait to start, oldest first, each with the user or address that it belongs to. */
  readonly #waiting = new Map<() => void, string>();
  readonly #waitingPool = new FairPool("waiting reads", waitingReadsMax);

  /**
   * Runs `read` once the limit on concurrent reads allows it. Fails if the wait and the read together take too
   * long.
   */
  async run<Result>(reader: Reader, read: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const { holder, signal } = reader;
    let hasWaited = false;
    try {
      return await withinDeadline(gatewayRequestMs, "reading the records", signal, async (within) => {
        hasWaited = !this.#take(holder);
        if (hasWaited) await this.#wait(holder, within);
        try {
          return await read(within);
        } finally {
          this.#release(holder);
        }
      });
    } catch (error) {
      throw error instanceof ClusterError && error.code === "REQUEST_TIMED_OUT"
        ? explainTimeout(error, reader, hasWaited)
        : error;
    }
  }

  #take(holder: string): boolean {
    const own = this.#runningByHolder.get(holder) ?? 0;
    if (this.#running >= concurrentReadsMax + (own === 0 ? spareReadsMax : 0)) return false;
    this.#running += 1;
    this.#runningByHolder.set(holder, own + 1);
    return true;
  }

  async #wait(holder: string, signal: AbortSignal): Promise<void> {
    using _lease = this.#waitingPool.lease(holder);
    await new Promise<void>((resolve, reject) => {
      this.#waiting.set(resolve, holder);
      signal.addEventListener("abort", () => this.#waiting.delete(resolve) && reject(signal.reason));
    });
  }

  #release(holder: string): void {
    const own = this.#runningByHolder.get(holder)! - 1;
    this.#running -= 1;
    if (own === 0) this.#runningByHolder.delete(holder);
    else this.#runningByHolder.set(holder, own);
    for (const [start, waiter] of this.#waiting) {
      if (this.#running === concurrentReadsMax + spareReadsMax) break;
      if (!this.#take(waiter)) continue;
      this.#waiting.delete(start);
      start();
    }
  }
}

/**
 * Builds the error for a read that has timed out, with its likely causes. A quota may be one even if it looks
 * unused here, since each broker keeps its own account.
 */
function explainTimeout(
  { code, message }: ClusterError,
  { holder, fetchQuota }: Reader,
  hasWaited: boolean,
): HttpError {
  const quota = `its consumer_byte_rate quota of ${fetchQuota.bytesPerSecond} bytes per second`;
  const timeout = (cause: string, advice: string) => new HttpError(504, code, `${message}: ${cause}`, { advice });
  const delayMs = fetchQuota.delayMs();
  if (delayMs > 0)
    return timeout(`${holder} is over ${quota}`, `Retry in ${Math.ceil(delayMs / 1_000)} s, or have the quota raised.`);
  const causes = [
    ...(hasWaited ? ["it had to wait for other reads on this node"] : []),
    ...(Number.isFinite(fetchQuota.bytesPerSecond) ? [`${holder} may be over ${quota} at a partition's leader`] : []),
  ];
  if (causes.length > 0) return timeout(causes.join(", and "), "Retry later, with fewer reads at a time.");
  return timeout(
    "a partition's leader did not respond in time",
    "Retry, or leave the partition out. GET /v1/cluster shows what is down.",
  );
}

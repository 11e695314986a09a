// Acquire as a single call: a grant of credit with a time limit. Other calls of its member can interrupt or repeat it.

import type { AcquiredJobs, AcquireRequest, Outcome } from "@varve/api";
import { acquireWaitMsMax } from "../limits.ts";
import type { CreditSource, Dispatch } from "./dispatch.ts";
import { LatestRequests } from "./latest-requests.ts";

export class UnaryAcquires {
  readonly #dispatch: (request: AcquireRequest, creditSource: CreditSource) => Dispatch;
  /** The latest of each member that may wait. */
  readonly #waiting = new Map<string, Dispatch>();
  /** The highest `retry` of each member. */
  readonly #retries = new LatestRequests();

  constructor(dispatch: (request: AcquireRequest, creditSource: CreditSource) => Dispatch) {
    this.#dispatch = dispatch;
  }

  async acquire(request: AcquireRequest, signal: AbortSignal): Promise<readonly Outcome<AcquiredJobs>[]> {
    const { groupId, memberId, partitions, maxRecords, retry = 0 } = request;
    const key = `${memberId.length} ${memberId}${groupId}`;
    if (partitions.length === 0 && maxRecords === 0) {
      this.#waiting.get(key)?.interrupt();
      return [];
    }
    if (retry > this.#retries.of(key)) this.#supersede(key, retry);
    const isSuperseded = () => retry < this.#retries.of(key);
    const maxWaitMs = maxRecords === 0 ? 0 : Math.min(request.maxWaitMs, acquireWaitMsMax);
    const dispatch = this.#dispatch({ ...request, maxWaitMs }, { signal, isSuperseded });
    if (maxWaitMs > 0 && !isSuperseded()) this.#waiting.set(key, dispatch);
    signal.addEventListener("abort", dispatch.wake);
    try {
      return await dispatch.response;
    } finally {
      signal.removeEventListener("abort", dispatch.wake);
      if (this.#waiting.get(key) === dispatch) this.#waiting.delete(key);
    }
  }

  #supersede(key: string, retry: number): void {
    this.#retries.set(key, retry);
    this.#waiting.get(key)?.wake();
  }
}

// Serves acquire requests that are single calls with a time limit. Other calls of the member can interrupt or
// repeat one.

import type { AcquiredJobs, AcquireRequest, Outcome } from "@varve/api";
import { acquireWaitMsMax } from "../limits.ts";
import { LatestRequests } from "../loaded/latest-requests.ts";
import type { CreditSource, Dispatch } from "./dispatch.ts";

/**
 * Serves acquire requests that arrive as single calls with a time limit. A call is *current*, or
 * *superseded* once its member has sent a higher `retry`. A superseded call locks nothing, since its
 * response would be ignored.
 */
export class UnaryAcquires {
  readonly #dispatch: (request: AcquireRequest, creditSource: CreditSource) => Dispatch;
  /** Each member's latest acquire call that may be waiting for jobs, so that the member can interrupt it. */
  readonly #waiting = new Map<string, Dispatch>();
  /** The highest `AcquireRequest.retry` seen from each member. A call with a lower number is outdated. */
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

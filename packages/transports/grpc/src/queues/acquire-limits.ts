// An acquire waits and has large responses, so it shares the limits of fetches: their count, their unsent bytes and
// the user's fetch quota.

import type { AcquiredJobs, AcquireRequest, Outcome } from "@varve/api";
import { ClusterError } from "@varve/model";
import { fetchBytesMaxNow } from "../fetch/fetch-responses.ts";
import { throttledFetchMsMax } from "../limits.ts";
import type { ServedContext } from "../server/served-stream.ts";
import type { Throttle } from "../server/throttle.ts";

type Outcomes = readonly Outcome<AcquiredJobs>[];

const noJobs: Outcome<AcquiredJobs> = {
  kind: "ok",
  value: { ranges: [], chunks: [], lockMs: 0, waitedMs: 0, hasSuspects: false },
};

export class AcquireLimits {
  readonly #context: ServedContext;
  readonly #throttle: Throttle;
  readonly bytesMaxNow = (): number => fetchBytesMaxNow(this.#context, this.#throttle.quota);

  constructor(context: ServedContext, throttle: Throttle) {
    this.#context = context;
    this.#throttle = throttle;
  }

  /**
   * @param request has this object's `bytesMaxNow`.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED; as `acquire`.
   */
  async run(
    request: AcquireRequest,
    signal: AbortSignal,
    acquire: (request: AcquireRequest) => Promise<Outcomes>,
  ): Promise<Outcomes> {
    const { fetches, limits, metrics } = this.#context;
    if (fetches.count >= limits.fetchesInProcessMax) {
      metrics.rejections.add(1, { reason: "in-flight" });
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `the server holds ${limits.fetchesInProcessMax} fetch and acquire requests, which is the limit`,
      );
    }
    fetches.count += 1;
    try {
      const outcomes = await (this.#throttle.isBlocked ? this.#afterQuota(request, signal, acquire) : acquire(request));
      for (const outcome of outcomes)
        if (outcome.kind === "ok") for (const { length } of outcome.value.chunks) this.#throttle.quota.charge(length);
      return outcomes;
    } finally {
      fetches.count -= 1;
    }
  }

  /** A request without a time limit then does not wait for jobs, since it may have missed an interrupt. */
  async #afterQuota(
    request: AcquireRequest,
    signal: AbortSignal,
    acquire: (request: AcquireRequest) => Promise<Outcomes>,
  ): Promise<Outcomes> {
    const { clock } = this.#context;
    const receivedMs = clock.monotonicMs();
    const maxWaitMs = Number.isFinite(request.maxWaitMs) ? request.maxWaitMs : 0;
    if (!(await this.#awaitQuota(maxWaitMs + throttledFetchMsMax, signal))) return request.partitions.map(() => noJobs);
    const throttledMs = Math.floor(clock.monotonicMs() - receivedMs);
    return (await acquire({ ...request, maxWaitMs: Math.max(0, maxWaitMs - throttledMs) })).map((outcome) =>
      outcome.kind === "failed"
        ? outcome
        : { kind: "ok", value: { ...outcome.value, waitedMs: outcome.value.waitedMs + throttledMs } },
    );
  }

  /** Resolves to false if the user is still over the quota after `waitMs`, or the call has ended. */
  #awaitQuota(waitMs: number, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const settle = (hasQuota: boolean) => {
        timer.cancel();
        this.#throttle.cancel(resume);
        signal.removeEventListener("abort", giveUp);
        resolve(hasQuota);
      };
      const resume = () => settle(true);
      const giveUp = () => settle(false);
      const timer = this.#context.clock.setTimer(waitMs, giveUp);
      signal.addEventListener("abort", giveUp);
      this.#throttle.wait(resume);
    });
  }
}

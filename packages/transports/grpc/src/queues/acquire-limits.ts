// An acquire waits and has large responses, so it shares the limits of fetches: their count, their unsent bytes and
// the user's fetch quota.

import type { AcquiredJobs, AcquireRequest, Outcome } from "@varve/api";
import { ClusterError } from "@varve/model";
import { byteLengthOf } from "@varve/runtime";
import { fetchBytesMaxNow } from "../fetch/fetch-responses.ts";
import { busyStreamsShare, throttledFetchMsMax } from "../limits.ts";
import type { ServedContext } from "../server-streams/served-stream.ts";
import type { Throttle } from "../server-streams/throttle.ts";

type Outcomes = readonly Outcome<AcquiredJobs>[];
type Acquire = (request: AcquireRequest) => Promise<Outcomes>;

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
   * Starts acquiring jobs within the limit on pending fetches and the user's fetch quota. Call `end` once it has
   * settled.
   * @param request has this object's `bytesMaxNow`.
   * @param isBusy whether its stream has other requests waiting.
   */
  start(request: AcquireRequest, signal: AbortSignal, acquire: Acquire, isBusy = false): Promise<Outcomes> {
    const { fetches, limits, metrics } = this.#context;
    fetches.count += 1;
    const countMax = Math.ceil(limits.fetchesInProcessMax * (isBusy ? busyStreamsShare : 1));
    if (fetches.count <= countMax)
      return this.#throttle.isBlocked ? this.#afterQuota(request, signal, acquire) : acquire(request);
    metrics.rejections.add(1, { reason: "in-flight" });
    const held = `the server holds ${countMax} fetch and acquire requests, which is the limit`;
    return Promise.reject(new ClusterError("THROTTLING_QUOTA_EXCEEDED", held));
  }

  end(outcomes: Outcomes): void {
    this.#context.fetches.count -= 1;
    for (let at = 0; at < outcomes.length; at += 1) {
      const outcome = outcomes[at]!;
      if (outcome.kind === "ok") this.#throttle.quota.charge(byteLengthOf(outcome.value.chunks));
    }
  }

  /**
   * Acquires jobs after a wait for the quota. A request without a time limit then does not wait for jobs, since it
   * may have missed an interrupt.
   */
  async #afterQuota(request: AcquireRequest, signal: AbortSignal, acquire: Acquire): Promise<Outcomes> {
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

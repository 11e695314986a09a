// Server side of Acquire. As a long poll with large responses, it shares the limits of fetches: their
// count, their unsent bytes and the user's fetch quota.

import type { AcquiredJobs, Outcome, QueueApi } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { IncomingStream, StreamStatus } from "@varve/runtime";
import { fetchBytesMaxNow } from "../fetch/fetch-responses.ts";
import { throttledFetchMsMax } from "../limits.ts";
import { queueOperations } from "../operations/queues.ts";
import { UnaryCall } from "../server/serve-unary.ts";
import { drainingStatus, type ServedContext, type ServedStream } from "../server/served-stream.ts";
import type { Throttle } from "../server/throttle.ts";
import { okStatus } from "../wire/status.ts";
import { encodeAcquireResponse } from "./acquire-response.ts";

const noJobs: Outcome<AcquiredJobs> = {
  kind: "ok",
  value: { ranges: [], chunks: [], lockMs: 0, waitedMs: 0, hasSuspects: false },
};

export class AcquireCall extends UnaryCall {
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #queues: QueueApi;
  readonly #throttle: Throttle;
  /** Of the response, until the stream closes. */
  #unsentBytes = 0;

  constructor(
    stream: IncomingStream,
    context: ServedContext,
    onClosed: (stream: ServedStream) => void,
    queues: QueueApi,
    throttle: Throttle,
  ) {
    super(stream, context, onClosed, "acquire", (bytes, signal) => this.#serve(bytes, signal));
    this.#stream = stream;
    this.#context = context;
    this.#queues = queues;
    this.#throttle = throttle;
  }

  /** Ends the poll at once. The broker returns any jobs that it has chosen. */
  override drain(status: StreamStatus = drainingStatus): void {
    this.finish(status);
  }

  override closed(): void {
    this.#context.fetches.unsentBytes -= this.#unsentBytes;
    this.#unsentBytes = 0;
    super.closed();
  }

  /** Writes the response itself, in several parts. */
  async #serve(bytes: Uint8Array, signal: AbortSignal): Promise<StreamStatus> {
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
      const { message, byteLength } = encodeAcquireResponse(await this.#acquire(bytes, signal));
      signal.throwIfAborted();
      this.#unsentBytes = byteLength;
      fetches.unsentBytes += byteLength;
      metrics.sentBytes.add(byteLength, { method: "acquire" });
      this.#stream.write(message);
      return okStatus;
    } finally {
      fetches.count -= 1;
    }
  }

  async #acquire(bytes: Uint8Array, signal: AbortSignal): Promise<readonly Outcome<AcquiredJobs>[]> {
    const [request] = queueOperations.acquire.decodeRequest(bytes);
    const { clock } = this.#context;
    const { quota } = this.#throttle;
    const receivedMs = clock.monotonicMs();
    if (this.#throttle.isBlocked && !(await this.#awaitQuota(request.maxWaitMs + throttledFetchMsMax, signal))) {
      return request.partitions.map(() => noJobs);
    }
    const throttledMs = Math.floor(clock.monotonicMs() - receivedMs);
    const bytesMaxNow = () => fetchBytesMaxNow(this.#context, quota);
    const limited = {
      ...request,
      maxBytes: Math.min(request.maxBytes, bytesMaxNow()),
      maxWaitMs: Math.max(0, request.maxWaitMs - throttledMs),
      bytesMaxNow,
    };
    return (await this.#queues.acquire(limited, signal)).map((outcome) => {
      if (outcome.kind === "failed") return outcome;
      quota.charge(outcome.value.chunks.reduce((sum, { length }) => sum + length, 0));
      return throttledMs === 0
        ? outcome
        : { kind: "ok", value: { ...outcome.value, waitedMs: outcome.value.waitedMs + throttledMs } };
    });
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

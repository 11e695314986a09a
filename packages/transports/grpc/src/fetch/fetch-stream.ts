// Server side of a fetch stream. Requests wait for data concurrently; responses need credit and a
// writable transport. At most one response with batches is buffered, and others are reread later.
// While its user is over quota, a stream starts no reads and buffers no batches.
// A standing fetch pushes its results while nothing holds sending back, and otherwise ends like any other fetch.

import type { FetchEntry, FetchRequest, FetchResult, FetchStop } from "@varve/api";
import { invariant, renewedMap } from "@varve/model";
import type { StreamStatus, Timer } from "@varve/runtime";
import { busyStreamsShare, fetchCreditBytesMax, fetchInFlightMax, throttledFetchMsMax } from "../limits.ts";
import { DataStream, type DataStreamOptions, failures } from "../server-streams/data-stream.ts";
import { drainingStatus } from "../server-streams/served-stream.ts";
import { toClusterError } from "../wire/status.ts";
import { decodeFetchRequest, encodeFetchResponse, type FetchResponse } from "./fetch-codec.ts";
import { batchBytes, fetchBytesMaxNow, releaseBatches } from "./fetch-responses.ts";
import { ServedRuns } from "./served-runs.ts";

/**
 * How often fetches that wait for a quota are checked for having waited too long. It is well below the second that
 * the SDK gives a follower beyond a fetch's wait.
 */
const overdueCheckMs = 500;

interface PendingFetch extends FetchStop {
  readonly correlation: number;
  readonly isStanding: boolean;
  /** For a standing fetch, it starts after the last push. */
  request: FetchRequest;
  /**
   * The monotonic time from which this fetch, if its user is over the quota, gets an empty response instead of
   * waiting longer.
   */
  overdueMs: number;
}

/** A response that cannot be sent yet, with the request to reread if its batches are dropped. */
interface HeldResponse {
  readonly response: FetchResponse;
  readonly pending: PendingFetch | undefined;
}

export class FetchStream extends DataStream {
  /**
   * The fetch requests that have not been started, because sending is blocked or one was already read in this
   * event loop turn.
   */
  #queued: PendingFetch[] = [];
  /** Requests whose results were dropped while sending was blocked. They are reread without waiting. */
  #rereads: PendingFetch[] = [];
  #isRereading = false;
  /** The fetches that await their last response, by correlation id. */
  #pending = new Map<number, PendingFetch>();
  /** Whether a queued request was started in this event loop turn. */
  #hasReadThisTurn = false;
  /** Unsent responses, oldest first. At most one has batches. */
  readonly #held: HeldResponse[] = [];
  #heldBatchesSinceMs: number | undefined;
  /** Size of the response that filled the transport's buffer. */
  #unsentBytes = 0;
  /** The bytes of batches in the unsent responses. */
  #heldBytes = 0;
  #overdueCheck: Timer | undefined;
  readonly #runs = new ServedRuns(this.context.fetches);

  constructor(options: DataStreamOptions) {
    super(options, "fetch");
  }

  override closed(): void {
    this.#setBufferedBytes(0, 0);
    super.closed();
  }

  /** Closes the stream at once: fetches have no side effects, so the client can retry on the next leader. */
  override drain(status: StreamStatus = drainingStatus): void {
    this.finish(status);
  }

  protected get isBusy(): boolean {
    return this.correlations.size > 0;
  }

  protected receive(bytes: Uint8Array): void {
    this.touch();
    this.process(bytes);
  }

  protected resumeSending(): void {
    this.#setBufferedBytes(0, this.#heldBytes);
    this.#advance();
  }

  protected trim(nowMs: number): void {
    if (nowMs - (this.#heldBatchesSinceMs ?? nowMs) >= this.context.limits.streamStallMsMax) this.#dropHeldBatches();
  }

  protected dispose(): void {
    this.throttle.cancel(this.#onQuota);
    this.#overdueCheck?.cancel();
    this.#runs.dispose();
    this.context.fetches.count -= this.correlations.size;
    this.#queued = [];
    this.#rereads = [];
    for (const { response } of this.#held.splice(0)) releaseBatches(response);
    this.#setBufferedBytes(this.#unsentBytes, 0);
  }

  protected handleRequest(bytes: Uint8Array): void {
    const decoded = this.#runs.unpack(decodeFetchRequest(bytes, this.context.topicIds));
    this.creditBytes = Math.min(this.creditBytes + decoded.creditBytes, fetchCreditBytesMax);
    if (decoded.kind === "credit") {
      if (decoded.stoppedCorrelation !== undefined) this.#stop(decoded.stoppedCorrelation);
      this.#advance();
      return;
    }
    const { correlation } = decoded;
    this.requireUnused(correlation);
    if (this.correlations.size === fetchInFlightMax) {
      this.reject(
        "in-flight",
        "THROTTLING_QUOTA_EXCEEDED",
        `more than ${fetchInFlightMax} fetch requests are in flight on one stream`,
      );
      return;
    }
    this.context.metrics.requests.add(1, this.labels);
    this.correlations.add(correlation);
    this.context.fetches.count += 1;
    const countMax = Math.ceil(
      this.context.limits.fetchesInProcessMax * (this.correlations.size > 1 ? busyStreamsShare : 1),
    );
    if (decoded.kind === "invalid") {
      this.#respond({ correlation, results: failures(decoded.entries.length, decoded.failure) }, undefined);
    } else if (this.context.fetches.count > countMax) {
      this.context.metrics.rejections.add(1, { reason: "in-flight" });
      const message = `the server holds ${countMax} fetch requests, which is the limit for this stream`;
      const failure = { code: "THROTTLING_QUOTA_EXCEEDED", message } as const;
      this.#respond({ correlation, results: failures(decoded.request.entries.length, failure) }, undefined);
    } else {
      const { request } = decoded;
      const isStanding = decoded.isStanding === true;
      const overdueMs = this.#overdueMsOf(request);
      const pending = { correlation, request, overdueMs, isStanding, isStopped: false, wake: undefined };
      this.#pending.set(correlation, pending);
      this.#queued.push(pending);
    }
    this.#advance();
  }

  /** Makes a fetch send its last response without waiting for records. It may have done so already. */
  #stop(correlation: number): void {
    const pending = this.#pending.get(correlation);
    if (pending === undefined) return;
    pending.isStopped = true;
    pending.wake?.();
  }

  #overdueMsOf({ rack, maxWaitMs }: FetchRequest): number {
    // A client with a rack takes a late follower for a hung one, so the quota must not make it late.
    return this.lastActivityMs + maxWaitMs + (rack === undefined ? throttledFetchMsMax : 0);
  }

  get #canSend(): boolean {
    return this.isWritable && this.creditBytes > 0 && !this.isFinished;
  }

  /** Sends waiting responses and starts reads, as far as flow control, backpressure and the quota allow. */
  #advance(hasQuota = false): void {
    while (this.#canSend) {
      const held = this.#held.shift();
      if (held === undefined) break;
      const heldBytes = batchBytes(held.response);
      if (heldBytes > 0) this.#heldBatchesSinceMs = undefined;
      this.#setBufferedBytes(this.#unsentBytes, this.#heldBytes - heldBytes);
      this.#send(held.response);
    }
    if (!this.#canSend || this.#queued.length + this.#rereads.length === 0) return;
    if (!hasQuota && this.throttle.isBlocked) return this.#awaitQuota();
    if (!this.#isRereading) {
      const pending = this.#rereads.shift();
      if (pending !== undefined) {
        this.#isRereading = true;
        this.#read(pending, { ...pending.request, maxWaitMs: 0 }, () => {
          this.#isRereading = false;
        });
      }
    }
    if (this.#hasReadThisTurn) return;
    const pending = this.#queued.shift();
    if (pending === undefined) return;
    // One read per event loop turn: a cached read is sent before the next starts, so none is
    // wasted.
    this.#hasReadThisTurn = true;
    this.context.clock.defer(this.#onTurnEnd);
    const { request, overdueMs } = pending;
    const leftMs = Math.max(0, Math.ceil(overdueMs - this.context.clock.monotonicMs()));
    this.#read(pending, leftMs < request.maxWaitMs ? { ...request, maxWaitMs: leftMs } : request, () => {});
  }

  readonly #onTurnEnd = (): void => {
    this.#hasReadThisTurn = false;
    this.#advance();
  };

  readonly #onQuota = (): void => this.#advance(true);

  #awaitQuota(): void {
    const { clock } = this.context;
    this.throttle.wait(this.#onQuota);
    this.#overdueCheck ??= clock.setTimer(overdueCheckMs, () => {
      this.#overdueCheck = undefined;
      const nowMs = clock.monotonicMs();
      const overdue = [...this.#rereads, ...this.#queued].filter(({ overdueMs }) => overdueMs <= nowMs);
      this.#rereads = this.#rereads.filter(({ overdueMs }) => overdueMs > nowMs);
      this.#queued = this.#queued.filter(({ overdueMs }) => overdueMs > nowMs);
      for (const pending of overdue)
        this.#read(pending, { ...pending.request, maxWaitMs: 0, isOffsetsOnly: true }, () => {});
      this.#advance();
    });
  }

  /**
   * Starts the read for a fetch.
   * @param onSettled called when the read completes, before its response is handled.
   */
  #read(pending: PendingFetch, request: FetchRequest, onSettled: () => void): void {
    const entryCount = request.entries.length;
    const memory = this.stream.acceptsMappings === true ? "mapped" : "pooled";
    // A request whose wait was shortened would keep that wait for all its pushes.
    const mayPush = request === pending.request && pending.isStanding;
    const push: FetchRequest["push"] = mayPush ? (results, next) => this.#push(pending, results, next) : undefined;
    const limitedRequest: FetchRequest = {
      ...request,
      memory,
      bytesMaxNow: this.#bytesMaxNow,
      reportsPendingEnd: true,
      push,
      stop: pending,
    };
    // Invariant and corruption errors stay unhandled on purpose, to end the process.
    void this.api.fetch(limitedRequest, this.signal).then(
      (results) => {
        onSettled();
        invariant(results.length === entryCount, () => `${entryCount} fetch entries had ${results.length} results`);
        this.#respond({ correlation: pending.correlation, results }, pending);
        this.#advance();
      },
      (error: unknown) => {
        onSettled();
        this.#respond(
          { correlation: pending.correlation, results: failures(entryCount, toClusterError(error)) },
          pending,
        );
        this.#advance();
      },
    );
  }

  /** Sends a standing fetch's results, and keeps the request pending. Implements `FetchRequest.push`. */
  #push(pending: PendingFetch, results: readonly FetchResult[], entries: readonly FetchEntry[]): boolean {
    const { correlation } = pending;
    const isHeldBack = !this.#canSend || this.#held.length > 0 || this.throttle.isBlocked;
    if (isHeldBack || this.isEnding || pending.isStopped) return false;
    this.#send({ correlation, results, continues: true });
    // A push stands for the request that the client would have sent next.
    this.context.metrics.requests.add(1, this.labels);
    pending.request = { ...pending.request, entries };
    pending.overdueMs = this.#overdueMsOf(pending.request);
    return true;
  }

  readonly #bytesMaxNow = (): number => fetchBytesMaxNow(this.context, this.throttle.quota);

  /** Sends a fetch response, or queues it if sending is blocked. Takes over the references to its batches. */
  #respond(response: FetchResponse, pending: PendingFetch | undefined): void {
    if (this.isFinished) return releaseBatches(response);
    const bytes = batchBytes(response);
    if (bytes > 0 && pending !== undefined && this.throttle.isOverdrawn) {
      // Long polls that started within the quota can all complete at once.
      this.#readAgain(response, pending);
    } else if (this.#canSend && this.#held.length === 0) {
      this.#send(response);
    } else if (bytes === 0) {
      this.#held.push({ response, pending });
    } else if (this.#heldBatchesSinceMs === undefined) {
      this.#heldBatchesSinceMs = this.context.clock.monotonicMs();
      this.#held.push({ response, pending });
      this.#setBufferedBytes(this.#unsentBytes, bytes);
    } else if (pending !== undefined) {
      this.#readAgain(response, pending);
    }
  }

  #readAgain(response: FetchResponse, pending: PendingFetch): void {
    releaseBatches(response);
    this.#rereads.push(pending);
  }

  /**
   * Drops the batches of an unsent response, to free memory while the client grants no flow-control credit. The
   * request is read again later.
   */
  #dropHeldBatches(): void {
    const index = this.#held.findIndex(({ response }) => batchBytes(response) > 0);
    const [dropped] = this.#held.splice(index, 1);
    this.#heldBatchesSinceMs = undefined;
    this.#setBufferedBytes(this.#unsentBytes, 0);
    if (dropped === undefined) return;
    releaseBatches(dropped.response);
    if (dropped.pending !== undefined) this.#rereads.unshift(dropped.pending);
  }

  #send(response: FetchResponse): void {
    const encoded = encodeFetchResponse(this.#runs.pack(response));
    this.throttle.quota.charge(batchBytes(response));
    this.creditBytes -= encoded.byteLength;
    if (!response.continues) {
      this.#pending.delete(response.correlation);
      this.#pending = renewedMap(this.#pending);
      this.releaseCorrelation(response.correlation);
      this.context.fetches.count -= 1;
    }
    this.touch();
    this.write(encoded);
    if (!this.isWritable) this.#setBufferedBytes(encoded.byteLength, this.#heldBytes);
    releaseBatches(response);
    this.finishIfComplete();
  }

  /** Updates this stream's share of the process-wide count of unsent bytes. */
  #setBufferedBytes(unsentBytes: number, heldBytes: number): void {
    this.context.fetches.unsentBytes.held += unsentBytes - this.#unsentBytes + heldBytes - this.#heldBytes;
    this.#unsentBytes = unsentBytes;
    this.#heldBytes = heldBytes;
  }
}

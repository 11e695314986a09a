// Server side of a produce stream. Requests reach the API synchronously, in arrival order. The
// responses of one event loop turn share a message, which also returns credit. See data.proto.
// A user over its quota gets no credit. Requests that arrive far over it wait outside the memory pool.

import type { Acks, ClusterApi, ProduceRequest, ProduceResult } from "@varve/api";
import { ClusterError, type ErrorCode, invariant } from "@varve/model";
import type { IncomingStream, MemoryShare, StreamStatus } from "@varve/runtime";
import { initialCreditBytes, produceInFlightMax } from "../limits.ts";
import { drainingStatus, type GrpcSession, type ServedContext, type ServedStream } from "../server/served-stream.ts";
import type { Throttle } from "../server/throttle.ts";
import type { RejectionReason } from "../server/transport-metrics.ts";
import { failedStatus, okStatus, toClusterError } from "../wire/status.ts";
import { decodeProduceRequest, encodeProduceResponse, type ProduceAnswer } from "./produce-codec.ts";
import { failures, splitResponses } from "./produce-responses.ts";

const labels = { method: "produce" } as const;

export class ProduceStream implements ServedStream {
  readonly borrowsMessages = true;
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #api: ClusterApi;
  readonly #throttle: Throttle;
  readonly #share: MemoryShare;
  readonly #abort = new AbortController();
  /** Correlation ids of requests still being processed, except those with acks=none. */
  readonly #correlations = new Set<number>();
  #state: "open" | "half-closed" | "draining" | "finished" = "open";
  #drainStatus = drainingStatus;
  /** Copies of the messages that wait for the quota. The stream is paused meanwhile. */
  #throttled: Uint8Array[] = [];
  #hasResponded = false;
  /** The client's remaining credit; negative if its last message overdrew it. */
  #creditBytes = initialCreditBytes;
  #inFlight = 0;
  #responses: ProduceAnswer[] = [];
  /** Requests completed since the last flush, including those with acks=none. */
  #completedRequests = 0;
  /** Bytes received since the last flush, which reports them to metrics. */
  #receivedBytes = 0;
  #isFlushScheduled = false;
  #isReading = true;
  #isWritable = true;
  #lastActivityMs: number;

  constructor(
    stream: IncomingStream,
    context: ServedContext,
    onClosed: (stream: ServedStream) => void,
    session: GrpcSession,
  ) {
    this.#stream = stream;
    this.#context = context;
    this.#onClosed = onClosed;
    this.#api = session.services.api;
    this.#throttle = context.throttles.of(session.produceQuota);
    this.#share = context.producePool.join();
    this.#lastActivityMs = context.clock.monotonicMs();
  }

  message(bytes: Uint8Array): void {
    if (this.#state !== "open") return;
    // A client that awaits each response need not count credit, even while it is withheld.
    const lacksCredit = this.#creditBytes <= 0;
    if (lacksCredit && !this.#throttle.isWaiting(this.#onQuota)) {
      this.#reject("credit", "THROTTLING_QUOTA_EXCEEDED", `a message of ${bytes.length} bytes was sent without credit`);
      return;
    }
    this.#creditBytes -= bytes.length;
    this.#receivedBytes += bytes.length;
    // A new stream's initial credit must not take it past the streams that are waiting.
    const isBehindOthers = this.#throttled.length > 0 || (!this.#hasResponded && this.#throttle.hasWaiters);
    const mustWait = lacksCredit || isBehindOthers || this.#throttle.isOverdrawn;
    if (!mustWait) return this.#process(bytes);
    this.#throttled.push(new Uint8Array(bytes));
    this.#throttle.wait(this.#onQuota);
    this.#updateReading();
  }

  room(): void {
    this.#isWritable = true;
    this.#touch();
    this.#flush();
  }

  ended(): void {
    if (this.#state === "open") this.#state = "half-closed";
    this.#finishIfComplete();
  }

  closed(): void {
    this.#release();
    this.#onClosed(this);
  }

  /** A request that has no response when the stream finishes was not executed. */
  drain(status: StreamStatus = drainingStatus): void {
    if (this.#state === "finished") return;
    this.#drainStatus = status;
    this.#throttled = [];
    this.#state = "draining";
    this.#finishIfComplete();
  }

  sweep(nowMs: number): void {
    if (this.#state === "finished") return;
    const quietMs = nowMs - this.#lastActivityMs;
    const { streamIdleMsMax, streamStallMsMax } = this.#context.limits;
    if (!this.#isWritable && quietMs >= streamStallMsMax) {
      this.#reject("stalled", "THROTTLING_QUOTA_EXCEEDED", `the client read no response for ${streamStallMsMax} ms`);
    } else if (this.#inFlight === 0 && quietMs >= streamIdleMsMax && !this.#throttle.isWaiting(this.#onQuota)) {
      this.#context.metrics.rejections.add(1, { reason: "idle" });
      this.#finish({ status: "UNAVAILABLE", message: `the stream was idle for ${streamIdleMsMax} ms` });
    } else if (this.#inFlight === 0 && this.#share.heldBytes === 0) {
      this.#share.rest();
    }
  }

  #process(bytes: Uint8Array): void {
    this.#throttle.quota.charge(bytes.length);
    try {
      this.#handleRequest(bytes);
    } catch (error) {
      const { code, message } = toClusterError(error);
      this.#reject("malformed", code, message);
    }
  }

  /** It is this stream's turn: runs a waiting request, or grants the credit that was withheld. */
  readonly #onQuota = (): void => {
    this.#touch();
    const bytes = this.#throttled.shift();
    if (bytes === undefined) return this.#write([], this.#grant());
    this.#process(bytes);
    if (this.#throttled.length > 0) this.#throttle.wait(this.#onQuota);
    this.#updateReading();
  };

  /** @throws {ClusterError} if the stream must end. */
  #handleRequest(bytes: Uint8Array): void {
    const decoded = decodeProduceRequest(bytes, this.#context.topicIds);
    const acks = decoded.kind === "request" ? decoded.request.acks : decoded.acks;
    if (acks !== "none") {
      if (this.#correlations.has(decoded.correlation)) {
        throw new ClusterError("INVALID_REQUEST", `correlation ${decoded.correlation} is already in flight`);
      }
      this.#correlations.add(decoded.correlation);
    }
    this.#inFlight += 1;
    this.#updateReading();
    if (decoded.kind === "invalid") {
      this.#respond(decoded.correlation, acks, 0, failures(decoded.entryCount, decoded.failure));
    } else if (this.#share.take(bytes.length)) {
      this.#produce(decoded.correlation, decoded.request, bytes.length);
    } else {
      this.#context.metrics.rejections.add(1, { reason: "memory" });
      const message = "the server's produce memory is full and this stream holds more than its share";
      const failure = { code: "THROTTLING_QUOTA_EXCEEDED", message } as const;
      this.#respond(decoded.correlation, acks, 0, failures(decoded.request.entries.length, failure));
    }
  }

  #produce(correlation: number, request: ProduceRequest, byteLength: number): void {
    const { acks } = request;
    const entryCount = request.entries.length;
    // Invariant and corruption errors stay unhandled on purpose, to end the process.
    void this.#api.produce(request, this.#abort.signal).then(
      (results) => {
        invariant(
          acks === "none" || results.length === entryCount,
          () => `${entryCount} produce entries had ${results.length} results`,
        );
        this.#respond(correlation, acks, byteLength, results);
      },
      (error: unknown) => this.#respond(correlation, acks, byteLength, failures(entryCount, toClusterError(error))),
    );
  }

  #respond(correlation: number, acks: Acks, heldBytes: number, results: readonly ProduceResult[]): void {
    // Not when the response is sent: a client that reads nothing would keep the memory.
    this.#share.give(heldBytes);
    if (this.#state === "finished") return;
    this.#completedRequests += 1;
    if (acks !== "none") {
      this.#correlations.delete(correlation);
      this.#responses.push({ correlation, results });
    }
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    // Flush at the end of the turn: sending a message costs about as much as handling a request.
    this.#context.clock.defer(this.#runScheduledFlush);
  }

  readonly #runScheduledFlush = (): void => {
    this.#isFlushScheduled = false;
    this.#flush();
  };

  /** Sends all completed responses and the credit they free. */
  #flush(): void {
    if (this.#completedRequests === 0 || !this.#isWritable || this.#state === "finished") return;
    this.#touch();
    this.#context.metrics.requests.add(this.#completedRequests, labels);
    this.#context.metrics.receivedBytes.add(this.#receivedBytes, labels);
    this.#receivedBytes = 0;
    this.#inFlight -= this.#completedRequests;
    this.#completedRequests = 0;
    const answers = this.#responses;
    this.#responses = [];
    const isBlocked = this.#throttle.isBlocked;
    if (isBlocked) this.#throttle.wait(this.#onQuota);
    if (isBlocked && this.#inFlight === 0) this.#share.rest();
    const grantedBytes = isBlocked ? 0 : this.#grant();
    for (const part of splitResponses(answers)) this.#write(part.answers, part.isLast ? grantedBytes : 0);
    this.#updateReading();
    this.#finishIfComplete();
  }

  /** Tops the credit up to the stream's share of memory, or to one second of its quota. */
  #grant(): number {
    const targetBytes = Math.min(
      this.#share.windowBytes - this.#share.heldBytes,
      Math.ceil(this.#throttle.quota.bytesPerSecond),
    );
    const grantedBytes = Math.max(0, targetBytes - this.#creditBytes);
    this.#creditBytes += grantedBytes;
    return grantedBytes;
  }

  #write(answers: readonly ProduceAnswer[], creditBytes: number): void {
    // The first response is sent even if empty: without one, the client may replay its requests.
    if (answers.length === 0 && creditBytes === 0 && this.#hasResponded) return;
    this.#hasResponded = true;
    const { message, byteLength } = encodeProduceResponse({ answers, creditBytes });
    this.#context.metrics.sentBytes.add(byteLength, labels);
    if (!this.#stream.write(message)) this.#isWritable = false;
  }

  #updateReading(): void {
    const isReading = this.#inFlight < produceInFlightMax && this.#throttled.length === 0;
    if (this.#isReading === isReading) return;
    this.#isReading = isReading;
    if (isReading) this.#stream.resume();
    else this.#stream.pause();
  }

  #touch(): void {
    this.#lastActivityMs = this.#context.clock.monotonicMs();
  }

  #finishIfComplete(): void {
    if (this.#inFlight > 0 || this.#throttled.length > 0) return;
    if (this.#state === "half-closed") this.#finish(okStatus);
    if (this.#state === "draining") this.#finish(this.#drainStatus);
  }

  #reject(reason: RejectionReason, code: ErrorCode, message: string): void {
    this.#context.metrics.rejections.add(1, { reason });
    this.#finish(failedStatus(code, message));
  }

  #finish(status: StreamStatus): void {
    if (this.#state === "finished") return;
    this.#release();
    this.#stream.finish(status);
  }

  /** Requests still being processed return their pool bytes later, in `#respond`. */
  #release(): void {
    this.#state = "finished";
    this.#throttled = [];
    this.#throttle.cancel(this.#onQuota);
    this.#responses = [];
    this.#share.rest();
    this.#abort.abort();
  }
}

// Server side of a produce stream. Requests reach the API synchronously, in arrival order. The
// responses of one event loop turn share a message, which also returns credit. See data.proto.

import type { Acks, ProduceRequest, ProduceResult } from "@varve/api";
import { ClusterError, type ErrorCode, type Failure, invariant } from "@varve/model";
import type { IncomingStream, MemoryShare, StreamStatus } from "@varve/runtime";
import { initialCreditBytes, produceInFlightMax, resultsPerResponseMax } from "./limits.ts";
import { decodeProduceRequest, encodeProduceResponse, type ProduceAnswer } from "./produce-codec.ts";
import { drainingMessage, type ServedContext, type ServedStream } from "./served-stream.ts";
import { failedStatus, okStatus, toClusterError } from "./status.ts";
import type { RejectionReason } from "./transport-metrics.ts";

const labels = { method: "produce" } as const;

export class ProduceStream implements ServedStream {
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #share: MemoryShare;
  readonly #abort = new AbortController();
  /** Correlation ids of requests still being processed, except those with acks=none. */
  readonly #correlations = new Set<number>();
  #state: "open" | "half-closed" | "draining" | "finished" = "open";
  /** The client's remaining credit; negative if its last message overdrew it. */
  #creditBytes = initialCreditBytes;
  #inFlight = 0;
  #responses: ProduceAnswer[] = [];
  /** Requests completed since the last flush, including those with acks=none. */
  #completedRequests = 0;
  #completedBytes = 0;
  /** Bytes received since the last flush, which reports them to metrics. */
  #receivedBytes = 0;
  #isFlushScheduled = false;
  #isReading = true;
  #isWritable = true;
  #lastActivityMs: number;

  constructor(stream: IncomingStream, context: ServedContext, onClosed: (stream: ServedStream) => void) {
    this.#stream = stream;
    this.#context = context;
    this.#onClosed = onClosed;
    this.#share = context.producePool.join();
    this.#lastActivityMs = context.clock.monotonicMs();
  }

  message(bytes: Uint8Array): void {
    if (this.#state !== "open") return;
    if (this.#creditBytes <= 0) {
      this.#reject("credit", "THROTTLING_QUOTA_EXCEEDED", `a message of ${bytes.length} bytes was sent without credit`);
      return;
    }
    this.#creditBytes -= bytes.length;
    this.#receivedBytes += bytes.length;
    try {
      this.#handleRequest(bytes);
    } catch (error) {
      const { code, message } = toClusterError(error);
      this.#reject("malformed", code, message);
    }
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

  drain(): void {
    if (this.#state === "finished") return;
    this.#state = "draining";
    this.#finishIfComplete();
  }

  sweep(nowMs: number): void {
    if (this.#state === "finished") return;
    const quietMs = nowMs - this.#lastActivityMs;
    const { streamIdleMsMax, streamStallMsMax } = this.#context.limits;
    if (!this.#isWritable && quietMs >= streamStallMsMax) {
      this.#reject("stalled", "THROTTLING_QUOTA_EXCEEDED", `the client read no response for ${streamStallMsMax} ms`);
    } else if (this.#inFlight === 0 && quietMs >= streamIdleMsMax) {
      this.#context.metrics.rejections.add(1, { reason: "idle" });
      this.#finish({ status: "UNAVAILABLE", message: `the stream was idle for ${streamIdleMsMax} ms` });
    } else if (this.#inFlight === 0 && this.#share.heldBytes === 0) {
      this.#share.rest();
    }
  }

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
    if (this.#inFlight >= produceInFlightMax) this.#setReading(false);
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
    void this.#context.api.produce(request, this.#abort.signal).then(
      (results) => {
        invariant(acks === "none" || results.length === entryCount, () => `${entryCount} produce entries had ${results.length} results`);
        this.#respond(correlation, acks, byteLength, results);
      },
      (error: unknown) => this.#respond(correlation, acks, byteLength, failures(entryCount, toClusterError(error))),
    );
  }

  #respond(correlation: number, acks: Acks, heldBytes: number, results: readonly ProduceResult[]): void {
    if (this.#state === "finished") {
      this.#share.give(heldBytes);
      return;
    }
    this.#completedRequests += 1;
    this.#completedBytes += heldBytes;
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
    this.#share.give(this.#completedBytes);
    this.#inFlight -= this.#completedRequests;
    this.#completedBytes = 0;
    this.#completedRequests = 0;
    const answers = this.#responses;
    this.#responses = [];
    const grantedBytes = Math.max(0, this.#share.windowBytes - this.#share.heldBytes - this.#creditBytes);
    this.#creditBytes += grantedBytes;
    for (const part of splitResponses(answers)) this.#write(part.answers, part.isLast ? grantedBytes : 0);
    if (this.#inFlight < produceInFlightMax) this.#setReading(true);
    this.#finishIfComplete();
  }

  #write(answers: readonly ProduceAnswer[], creditBytes: number): void {
    if (answers.length === 0 && creditBytes === 0) return;
    const { message, byteLength } = encodeProduceResponse({ answers, creditBytes });
    this.#context.metrics.sentBytes.add(byteLength, labels);
    if (!this.#stream.write(message)) this.#isWritable = false;
  }

  #setReading(isReading: boolean): void {
    if (this.#isReading === isReading) return;
    this.#isReading = isReading;
    if (isReading) this.#stream.resume();
    else this.#stream.pause();
  }

  #touch(): void {
    this.#lastActivityMs = this.#context.clock.monotonicMs();
  }

  #finishIfComplete(): void {
    if (this.#inFlight > 0) return;
    if (this.#state === "half-closed") this.#finish(okStatus);
    if (this.#state === "draining") this.#finish({ status: "UNAVAILABLE", message: drainingMessage });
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
    this.#responses = [];
    this.#share.give(this.#completedBytes);
    this.#completedBytes = 0;
    this.#share.rest();
    this.#abort.abort();
  }
}

function failures(count: number, failure: Failure): readonly ProduceResult[] {
  const result = { kind: "failed", failure: { code: failure.code, message: failure.message } } as const;
  return new Array<ProduceResult>(count).fill(result);
}

/** Splits responses into messages of bounded size. Yields at least one, to carry credit. */
function* splitResponses(
  answers: readonly ProduceAnswer[],
): Generator<{ readonly answers: readonly ProduceAnswer[]; readonly isLast: boolean }> {
  let begin = 0;
  let results = 0;
  for (let index = 0; index < answers.length; index += 1) {
    const count = answers[index]!.results.length;
    if (results + count > resultsPerResponseMax && index > begin) {
      yield { answers: answers.slice(begin, index), isLast: false };
      begin = index;
      results = 0;
    }
    results += count;
  }
  yield { answers: begin === 0 ? answers : answers.slice(begin), isLast: true };
}

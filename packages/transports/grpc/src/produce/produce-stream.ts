// Server side of a produce stream. Requests reach the API synchronously, in arrival order. The
// responses of one event loop turn share a message, which also returns credit. See data.proto.
// A user over its quota gets no credit. Requests that arrive far over it wait outside the memory pool.

import type { Acks, ProduceRequest, ProduceResult } from "@varve/api";
import { appended, InvariantError } from "@varve/model";
import type { MemoryShare, StreamStatus } from "@varve/runtime";
import { produceInFlightMax, resultsPerResponseMax } from "../limits.ts";
import { DataStream, type DataStreamOptions, failures } from "../server-streams/data-stream.ts";
import { toClusterError } from "../wire/status.ts";
import { decodeProduceRequest } from "./produce-codec.ts";
import { encodeProduceResponse, type ProduceAnswer } from "./response-codec.ts";

export class ProduceStream extends DataStream {
  readonly borrowsMessages = true;
  readonly #share: MemoryShare;
  /** Copies of the messages that wait for the quota. The stream is paused meanwhile. */
  #throttled: Uint8Array[] = [];
  #hasResponded = false;
  #inFlight = 0;
  #responses: ProduceAnswer[] = [];
  /** Requests completed since the last flush, including those with acks=none. */
  #completedRequests = 0;
  /** Bytes received since the last flush, which reports them to metrics. */
  #receivedBytes = 0;
  #isFlushScheduled = false;
  #isReading = true;

  constructor(options: DataStreamOptions) {
    super(options, "produce");
    this.#share = options.context.producePool.join();
  }

  /** Stops accepting requests. One that has no response when the stream finishes was not executed. */
  override drain(status?: StreamStatus): void {
    this.#throttled = [];
    super.drain(status);
  }

  protected get isBusy(): boolean {
    return this.#inFlight > 0 || this.#throttled.length > 0;
  }

  protected override get isIdle(): boolean {
    return !this.isBusy && !this.throttle.isWaiting(this.#onQuota);
  }

  protected receive(bytes: Uint8Array): void {
    // A client that awaits each response need not count credit, even while it is withheld.
    const lacksCredit = this.creditBytes <= 0;
    if (lacksCredit && !this.throttle.isWaiting(this.#onQuota)) {
      this.reject("credit", "THROTTLING_QUOTA_EXCEEDED", `a message of ${bytes.length} bytes was sent without credit`);
      return;
    }
    this.creditBytes -= bytes.length;
    this.#receivedBytes += bytes.length;
    // A new stream's initial credit must not take it past the streams that are waiting.
    const isBehindOthers = this.#throttled.length > 0 || (!this.#hasResponded && this.throttle.hasWaiters);
    const mustWait = lacksCredit || isBehindOthers || this.throttle.isOverdrawn;
    if (!mustWait) return this.process(bytes);
    this.#throttled.push(new Uint8Array(bytes));
    this.throttle.wait(this.#onQuota);
    this.#updateReading();
  }

  protected resumeSending(): void {
    this.#flush();
  }

  protected trim(): void {
    if (this.#inFlight === 0 && this.#share.heldBytes === 0) this.#share.rest();
  }

  /** Frees the stream's resources. Requests still being processed return their pool bytes later, in `#respond`. */
  protected dispose(): void {
    this.#throttled = [];
    this.throttle.cancel(this.#onQuota);
    this.#responses = [];
    this.#share.rest();
  }

  /**
   * Called when the quota lets this stream continue. Runs a waiting request, or grants the flow-control credit
   * that was withheld.
   */
  readonly #onQuota = (): void => {
    this.touch();
    const bytes = this.#throttled.shift();
    if (bytes === undefined) return this.#write([], this.#grant());
    this.process(bytes);
    if (this.#throttled.length > 0) this.throttle.wait(this.#onQuota);
    this.#updateReading();
  };

  protected handleRequest(bytes: Uint8Array): void {
    this.throttle.quota.charge(bytes.length);
    const decoded = decodeProduceRequest(bytes, this.context.topicIds);
    const acks = decoded.kind === "request" ? decoded.request.acks : decoded.acks;
    if (acks !== "none") {
      this.requireUnused(decoded.correlation);
      this.correlations.add(decoded.correlation);
    }
    this.#inFlight += 1;
    this.#updateReading();
    if (decoded.kind === "invalid") {
      this.#respond(decoded.correlation, acks, 0, failures(decoded.entryCount, decoded.failure));
    } else if (this.#share.take(bytes.length)) {
      this.#produce(decoded.correlation, decoded.request, bytes.length);
    } else {
      this.context.metrics.rejections.add(1, { reason: "memory" });
      const message = "the server's produce memory is full and this stream holds more than its share";
      const failure = { code: "THROTTLING_QUOTA_EXCEEDED", message } as const;
      this.#respond(decoded.correlation, acks, 0, failures(decoded.request.entries.length, failure));
    }
  }

  #produce(correlation: number, request: ProduceRequest, byteLength: number): void {
    const { acks } = request;
    const entryCount = request.entries.length;
    // Invariant and corruption errors stay unhandled on purpose, to end the process.
    void this.api.produce(request, this.signal).then(
      (results) => {
        if (acks !== "none" && results.length !== entryCount)
          throw new InvariantError(`${entryCount} produce entries had ${results.length} results`);
        this.#respond(correlation, acks, byteLength, results);
      },
      (error: unknown) => this.#respond(correlation, acks, byteLength, failures(entryCount, toClusterError(error))),
    );
  }

  #respond(correlation: number, acks: Acks, heldBytes: number, results: readonly ProduceResult[]): void {
    // Not when the response is sent: a client that reads nothing would keep the memory.
    this.#share.give(heldBytes);
    if (this.isFinished) return;
    this.#completedRequests += 1;
    if (acks !== "none") {
      this.releaseCorrelation(correlation);
      this.#responses = appended(this.#responses, { correlation, results });
    }
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    // Flush at the end of the turn: sending a message costs about as much as handling a request.
    this.context.clock.defer(this.#runScheduledFlush);
  }

  readonly #runScheduledFlush = (): void => {
    this.#isFlushScheduled = false;
    this.#flush();
  };

  /** Sends all completed responses, with the flow-control credit that they free. */
  #flush(): void {
    if (this.#completedRequests === 0 || !this.isWritable || this.isFinished) return;
    this.touch();
    this.context.metrics.requests.add(this.#completedRequests, this.labels);
    this.context.metrics.receivedBytes.add(this.#receivedBytes, this.labels);
    this.#receivedBytes = 0;
    this.#inFlight -= this.#completedRequests;
    this.#completedRequests = 0;
    const answers = this.#responses;
    this.#responses = [];
    const isBlocked = this.throttle.isBlocked;
    if (isBlocked) this.throttle.wait(this.#onQuota);
    if (isBlocked && this.#inFlight === 0) this.#share.rest();
    const grantedBytes = isBlocked ? 0 : this.#grant();
    this.#writeInParts(answers, grantedBytes);
    this.#updateReading();
    this.finishIfComplete();
  }

  /**
   * Returns the flow-control credit to grant, which tops the client up to the stream's share of memory, or to one
   * second of its quota.
   */
  #grant(): number {
    const targetBytes = Math.min(
      this.#share.windowBytes - this.#share.heldBytes,
      Math.ceil(this.throttle.quota.bytesPerSecond),
    );
    const grantedBytes = Math.max(0, targetBytes - this.creditBytes);
    this.creditBytes += grantedBytes;
    return grantedBytes;
  }

  /** Sends produce results in messages of bounded size. The last one carries the flow-control credit. */
  #writeInParts(answers: readonly ProduceAnswer[], creditBytes: number): void {
    let begin = 0;
    for (let index = 0, results = 0; index < answers.length; index += 1) {
      const count = answers[index]!.results.length;
      if (results + count > resultsPerResponseMax && index > begin) {
        this.#write(answers.slice(begin, index), 0);
        begin = index;
        results = 0;
      }
      results += count;
    }
    this.#write(begin === 0 ? answers : answers.slice(begin), creditBytes);
  }

  #write(answers: readonly ProduceAnswer[], creditBytes: number): void {
    // The first response is sent even if empty: without one, the client may replay its requests.
    if (answers.length === 0 && creditBytes === 0 && this.#hasResponded) return;
    this.#hasResponded = true;
    this.write(encodeProduceResponse({ answers, creditBytes }));
  }

  #updateReading(): void {
    const isReading = this.#inFlight < produceInFlightMax && this.#throttled.length === 0;
    if (this.#isReading === isReading) return;
    this.#isReading = isReading;
    if (isReading) this.stream.resume();
    else this.stream.pause();
  }
}

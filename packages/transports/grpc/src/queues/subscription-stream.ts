// The server's end of a Subscribe stream.

import type { AcquiredJobs, AcquireRequest, BrokerQueueApi, JobSubscription, Outcome } from "@varve/api";
import { acquireRecordsMax, ClusterError } from "@varve/model";
import type { IncomingStream, StreamStatus } from "@varve/runtime";
import { atLeast, invalidRequest } from "../admin/values.ts";
import { subscriptionBytesMax, subscriptionRequestsMax } from "../limits.ts";
import { queueOperations } from "../operations/queues.ts";
import { drainingStatus, type ServedContext, type ServedStream } from "../server-streams/served-stream.ts";
import { errorStatus, failedStatus, okStatus, toClusterError } from "../wire/status.ts";
import type { EncodedMessage } from "../wire/wire-writer.ts";
import type { AcquireLimits } from "./acquire-limits.ts";
import { releaseAcquired } from "./acquire-response.ts";
import { decodePlainAcknowledgements } from "./plain-acknowledgements.ts";
import {
  type Credit,
  decodeSubscriptionRequest,
  encodeAcquired,
  encodeDone,
  lazyHold,
  type SubscriptionRequest,
} from "./subscription-codec.ts";

/** The metric labels for a subscription's acquires, which are the same as for the unary calls. */
const acquireLabels = { method: "acquire" } as const;
const otherLabels = { method: "queues" } as const;

export class SubscriptionStream implements ServedStream {
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #limits: AcquireLimits;
  readonly #subscription: JobSubscription;
  readonly #acquire = (request: AcquireRequest) => this.#subscription.acquire(request);
  /** Aborts once the stream takes no more requests. */
  readonly #closing = new AbortController();
  #terms: AcquireRequest | undefined;
  #credits = 0;
  /** The number of acknowledgements and holds (requests that keep a worker's jobs locked) that have no response yet. */
  #changes = 0;
  #changeBytes = 0;
  #hasHold = false;
  /** The bytes of the responses written since the transport became full. */
  #unsentBytes = 0;
  #activeAtMs: number;
  #fullSinceMs: number | undefined;
  /**
   * The status with which the stream finishes, once the requests that acknowledge jobs or keep them locked have
   * their responses.
   */
  #finalStatus: StreamStatus | undefined;
  #isFinished = false;

  constructor(
    stream: IncomingStream,
    context: ServedContext,
    onClosed: (stream: ServedStream) => void,
    queues: Pick<BrokerQueueApi, "subscribe">,
    limits: AcquireLimits,
  ) {
    this.#stream = stream;
    this.#context = context;
    this.#onClosed = onClosed;
    this.#limits = limits;
    this.#subscription = queues.subscribe((error) => this.drain(errorStatus(error)));
    this.#activeAtMs = context.clock.monotonicMs();
  }

  message(bytes: Uint8Array): void {
    if (this.#finalStatus !== undefined) return;
    const { metrics } = this.#context;
    let request: SubscriptionRequest;
    try {
      request = decodeSubscriptionRequest(bytes);
    } catch (error) {
      metrics.rejections.add(1, { reason: "malformed" });
      return this.drain(errorStatus(error));
    }
    const labels = request.credit === undefined ? otherLabels : acquireLabels;
    metrics.receivedBytes.add(bytes.length, labels);
    if (request.interrupt) return this.#subscription.interrupt();
    metrics.requests.add(1, labels);
    try {
      const terms = this.#admit(request);
      if (request.credit !== undefined) this.#serveCredit(request.correlation, terms, request.credit);
      else this.#serveChange(request.correlation, this.#change(request, terms), bytes.length);
    } catch (error) {
      const encode = request.credit === undefined ? encodeDone : encodeAcquired;
      this.#write(encode(request.correlation, failedAsWhole(error)), labels);
    }
  }

  room(): void {
    this.#fullSinceMs = undefined;
    this.#forgetUnsent();
    this.#stream.resume();
  }

  ended(): void {
    this.drain(okStatus);
  }

  closed(): void {
    this.#isFinished = true;
    this.drain(okStatus);
    this.#forgetUnsent();
    this.#onClosed(this);
  }

  /**
   * Ends the stream. Acknowledgements in progress get their responses. Requests for jobs get none, and the broker
   * returns their jobs.
   */
  drain(status: StreamStatus = drainingStatus): void {
    this.#finalStatus ??= status;
    this.#subscription.close();
    this.#closing.abort(streamEnded);
    this.#finishIfComplete();
  }

  sweep(nowMs: number): void {
    if (this.#finalStatus !== undefined) return;
    const { limits, metrics } = this.#context;
    const isIdle = this.#credits + this.#changes === 0 && !this.#hasHold;
    if (nowMs - (this.#fullSinceMs ?? nowMs) >= limits.streamStallMsMax) {
      metrics.rejections.add(1, { reason: "stalled" });
      const cause = `the client read no responses for ${limits.streamStallMsMax} ms`;
      this.drain(failedStatus("THROTTLING_QUOTA_EXCEEDED", cause));
    } else if (isIdle && nowMs - this.#activeAtMs >= limits.streamIdleMsMax) {
      metrics.rejections.add(1, { reason: "idle" });
      this.drain({ status: "UNAVAILABLE", message: `the stream was idle for ${limits.streamIdleMsMax} ms` });
    }
  }

  /**
   * Serves a request for more jobs.
   * @throws {ClusterError}
   */
  #serveCredit(
    correlation: number,
    terms: AcquireRequest | undefined,
    { maxRecords, maxBytes, maxWaitMs }: Credit,
  ): void {
    if (terms === undefined) throw invalidRequest("credit needs terms");
    const records = Math.min(atLeast(1, maxRecords, "max_records"), acquireRecordsMax);
    const respond = (outcomes: readonly Outcome<AcquiredJobs>[]) => {
      this.#credits -= 1;
      this.#limits.end(outcomes);
      if (this.#finalStatus === undefined) this.#write(encodeAcquired(correlation, outcomes), acquireLabels);
      releaseAcquired(outcomes);
    };
    this.#credits += 1;
    this.#limits
      .start(
        { ...terms, maxRecords: records, maxBytes, maxWaitMs },
        this.#closing.signal,
        this.#acquire,
        this.#credits > 1,
      )
      .then(respond, (error) => respond(failedAsWhole(error)));
  }

  #serveChange(correlation: number, change: Promise<readonly Outcome<void>[] | undefined>, byteLength: number): void {
    const respond = (outcomes: readonly Outcome<void>[] = []) => {
      this.#changes -= 1;
      this.#changeBytes -= byteLength;
      if (!this.#isFinished) this.#write(encodeDone(correlation, outcomes), otherLabels);
      this.#finishIfComplete();
    };
    this.#changes += 1;
    this.#changeBytes += byteLength;
    change.then(respond, (error) => respond(failedAsWhole(error)));
  }

  /**
   * Applies a request that acknowledges jobs or keeps them locked.
   * @throws {ClusterError}
   */
  #change({ acknowledge, hold, onlyReturns }: SubscriptionRequest, terms: AcquireRequest | undefined) {
    if (acknowledge !== undefined) {
      const plain = terms && decodePlainAcknowledgements(acknowledge, this.#context.topicIds);
      const request = plain === undefined ? queueOperations.acknowledge.decodeRequest(acknowledge)[0] : undefined;
      const { groupId, memberId } = request?.groupId || terms === undefined ? request! : terms;
      return this.#subscription.acknowledge({
        groupId,
        memberId,
        acknowledgements: plain ?? request!.acknowledgements,
      });
    }
    if (hold === undefined || terms === undefined) throw invalidRequest("the request is empty, or a hold lacks terms");
    return this.#subscription.hold(lazyHold(terms, hold, onlyReturns)).then((outcomes) => {
      if (!onlyReturns) this.#hasHold ||= outcomes?.some(({ kind }) => kind === "ok") ?? false;
      return outcomes;
    });
  }

  /**
   * Validates a request, and returns the acquire parameters that apply to it.
   * @throws {ClusterError}
   */
  #admit({ terms, credit }: SubscriptionRequest): AcquireRequest | undefined {
    if (terms !== undefined) {
      // Invalid terms must not leave the earlier ones in force.
      this.#terms = undefined;
      const [decoded] = queueOperations.acquire.decodeRequest(terms);
      if (decoded.retry !== undefined || decoded.partitions.length === 0)
        throw invalidRequest("terms need partitions, and have no retry");
      this.#terms = { ...decoded, bytesMaxNow: this.#limits.bytesMaxNow, splitsBatches: true };
    }
    // Credit has the limit of fetches, so that it never displaces an acknowledgement.
    if (credit !== undefined || (this.#changes < subscriptionRequestsMax && this.#changeBytes < subscriptionBytesMax))
      return this.#terms;
    this.#context.metrics.rejections.add(1, { reason: "in-flight" });
    throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", "the subscription has too many requests in progress");
  }

  #write({ message, byteLength }: EncodedMessage, labels: typeof acquireLabels | typeof otherLabels): void {
    const { metrics, clock, fetches } = this.#context;
    metrics.sentBytes.add(byteLength, labels);
    this.#activeAtMs = clock.monotonicMs();
    if (this.#stream.write(message)) return;
    this.#unsentBytes += byteLength;
    fetches.unsentBytes.held += byteLength;
    this.#fullSinceMs ??= this.#activeAtMs;
    this.#stream.pause();
  }

  #forgetUnsent(): void {
    this.#context.fetches.unsentBytes.held -= this.#unsentBytes;
    this.#unsentBytes = 0;
  }

  #finishIfComplete(): void {
    if (this.#finalStatus === undefined || this.#changes > 0 || this.#isFinished) return;
    this.#isFinished = true;
    this.#stream.finish(this.#finalStatus);
  }
}

const streamEnded = new ClusterError("NETWORK_EXCEPTION", "the subscription's stream has ended");

function failedAsWhole(error: unknown): readonly Outcome<never>[] {
  const { code, message } = toClusterError(error);
  return [{ kind: "failed", failure: { code, message } }];
}

// StreamingPull: sends messages within the client's flow control, and applies the acks that it sends back.

import type { BusCaller, SettleResult } from "@varve/gateway";
import { type IncomingStream, release, type StreamStatus } from "@varve/runtime";
import { drainingStatus, okStatus, type ServedContext, type ServedStream, unaryCallMsMax } from "@varve/transport-grpc";
import { invalidArgument, StatusError, statusOf } from "../errors.ts";
import { ackDeadlineSecondsMax, messagesPerKeyMax, responseBytesMax, streamUnsentBytesMax } from "../limits.ts";
import { requireRange } from "../names.ts";
import type { Call, Subscription } from "../resources/registries.ts";
import type { Services } from "../services.ts";
import { decode } from "../wire/decode.ts";
import { encode } from "../wire/encode.ts";
import { streamingPullRequest, streamingPullResponse } from "../wire/messages.ts";
import { encodeReceived } from "../wire/received-messages.ts";
import type { Decoded, Encodable } from "../wire/schema.ts";
import type { Holder } from "./ack-id.ts";
import { Outstanding } from "./outstanding.ts";
import { type Delivery, Receiver } from "./receiver.ts";
import type { ListedStream } from "./stream-directory.ts";

export interface StreamingPullOptions {
  readonly stream: IncomingStream;
  readonly context: ServedContext;
  readonly services: Services;
  readonly caller: BusCaller;
  readonly labels: { clientId: string; subscriptions: number };
  readonly onClosed: (stream: ServedStream) => void;
}

type Request = Decoded<typeof streamingPullRequest>;

const metricLabels = { method: "pull" } as const;
/** The most requests of one StreamingPull call that are processed concurrently. */
const requestsInFlightMax = 4;
/** How long a client may take to read up to the final status, before it is disconnected. */
const unreadStatusMs = 1_000;

export class StreamingPull implements ServedStream, ListedStream {
  name = "";
  readonly #options: StreamingPullOptions;
  readonly #ending = new AbortController();
  readonly #call: Call;
  readonly #openedMs: number;
  /** The stream's identity in ack ids. This and `#outstanding` are set by the first request. */
  #holder: Holder | undefined;
  #outstanding: Outstanding | undefined;
  #lockMs = 0;
  #expectsHeartbeats = false;
  #requestsInFlight = 0;
  #isHalfClosed = false;
  #isClosed = false;
  /** The bytes written to the stream since the client stopped keeping up with reading. */
  #unsentBytes = 0;
  #blockedMs: number | undefined;
  /** Aborts when the subscription changes or the stream ends. */
  #unchanged = new AbortController();
  #wake: () => void = () => {};

  constructor(options: StreamingPullOptions) {
    this.#options = options;
    this.#call = { caller: options.caller, signal: this.#ending.signal };
    this.#openedMs = options.context.clock.monotonicMs();
    options.stream.limitUnsentBytes?.(streamUnsentBytesMax);
  }

  message(bytes: Uint8Array): void {
    const { context, stream } = this.#options;
    if (this.#ending.signal.aborted) return;
    context.metrics.receivedBytes.add(bytes.length, metricLabels);
    this.#requestsInFlight += 1;
    if (this.#requestsInFlight >= requestsInFlightMax) stream.pause();
    this.#run(async () => {
      await this.#handle(bytes);
      this.#requestsInFlight -= 1;
      this.#continueReading();
    });
  }

  room(): void {
    this.#unblock();
    this.#continueReading();
    this.#wake();
  }

  ended(): void {
    this.#isHalfClosed = true;
    this.#continueReading();
  }

  closed(): void {
    this.#isClosed = true;
    this.#stop();
    this.#unblock();
    this.#options.onClosed(this);
  }

  /**
   * Ends the stream with a status. The messages that were sent stay locked, since their acks may still come by
   * unary calls.
   */
  drain(status: StreamStatus = drainingStatus): void {
    const { context, stream } = this.#options;
    if (this.#ending.signal.aborted) return;
    this.#stop();
    stream.finish(status);
    // The status queues behind unread messages, so a stalled client would use up the node's grace period.
    if (status === drainingStatus)
      context.clock.setTimer(unreadStatusMs, () => this.#isClosed || stream.connection.close());
  }

  sweep(nowMs: number): void {
    const { limits, metrics } = this.#options.context;
    if (this.#ending.signal.aborted) return;
    if (this.#holder === undefined && nowMs - this.#openedMs >= unaryCallMsMax) {
      this.drain({ status: "DEADLINE_EXCEEDED", message: `no request within ${unaryCallMsMax} ms` });
    } else if (nowMs - (this.#blockedMs ?? nowMs) >= limits.streamIdleMsMax) {
      metrics.rejections.add(1, { reason: "stalled" });
      this.drain({ status: "UNAVAILABLE", message: `the client read nothing for ${limits.streamIdleMsMax} ms` });
    }
  }

  settled(receipts: readonly string[], lockMs: number): void {
    this.#outstanding?.update(receipts, lockMs);
    this.#wake();
  }

  subscriptionChanged(): void {
    this.#unchanged.abort();
    this.#wake();
  }

  /** Runs a background task of the stream. Invariant errors stay unhandled on purpose, to end the process. */
  #run(task: () => Promise<void>): void {
    void task().catch((error: unknown) => this.drain(statusOf(error)));
  }

  async #handle(bytes: Uint8Array): Promise<void> {
    const { context, services } = this.#options;
    if (bytes.length > context.callBytesMax)
      throw invalidArgument(`the request has ${bytes.length} bytes, the limit is ${context.callBytesMax}`);
    const request = decode(streamingPullRequest, bytes);
    const { ackIds, modifyDeadlineAckIds, modifyDeadlineSeconds, streamAckDeadlineSeconds } = request;
    if (modifyDeadlineAckIds.length !== modifyDeadlineSeconds.length)
      throw invalidArgument("modify_deadline_seconds and modify_deadline_ack_ids must have the same length");
    if (streamAckDeadlineSeconds !== 0 || this.#holder === undefined)
      this.#lockMs =
        1_000 * requireRange("stream_ack_deadline_seconds", streamAckDeadlineSeconds, 1, ackDeadlineSecondsMax);
    if (this.#holder === undefined) this.#start(request);
    const subscription = await services.subscriptions.forReading(this.#call, this.name);
    if (ackIds.length === 0 && modifyDeadlineAckIds.length === 0) {
      if (this.#expectsHeartbeats) this.#send(subscription, {});
      return;
    }
    const { acknowledger } = services;
    const byDeadline = [...Map.groupBy(modifyDeadlineAckIds, (_, at) => modifyDeadlineSeconds[at]!)];
    const [acked, ...modified] = await Promise.all([
      ackIds.length === 0 ? [] : acknowledger.acknowledge(this.#call, subscription, ackIds),
      ...byDeadline.map(async ([seconds, ids]) => acknowledger.modifyDeadline(this.#call, subscription, ids, seconds)),
    ]);
    if (!subscription.attributes.isExactlyOnce) return;
    const modifiedIds = byDeadline.flatMap(([, ids]) => ids);
    this.#send(subscription, {
      acknowledgeConfirmation: confirmation(ackIds, acked),
      modifyAckDeadlineConfirmation: confirmation(modifiedIds, modified.flat()),
    });
  }

  #start(request: Request): void {
    const { context, services, labels } = this.#options;
    this.name = request.subscription;
    this.#expectsHeartbeats = request.protocolVersion >= 1;
    this.#outstanding = new Outstanding(context.clock, request.maxOutstandingMessages, request.maxOutstandingBytes);
    this.#holder = services.streams.add(this);
    labels.clientId ||= request.clientId.slice(0, 100);
    labels.subscriptions += 1;
    context.metrics.requests.add(1, metricLabels);
    this.#run(() => this.#deliver(this.#outstanding!));
  }

  async #deliver(outstanding: Outstanding): Promise<void> {
    const { context, services, caller } = this.#options;
    const receiver = new Receiver(services.registries, caller);
    while (!this.#ending.signal.aborted) {
      if (this.#unchanged.signal.aborted) this.#unchanged = new AbortController();
      const { signal } = this.#unchanged;
      const subscription = await services.subscriptions.forReading(this.#call, this.name);
      outstanding.expire();
      if (signal.aborted) continue;
      if (outstanding.freeMessages === 0 || this.#blockedMs !== undefined) {
        await this.#waitUntil(outstanding.nextExpiryMs);
        continue;
      }
      const lockMs = this.#lockMs;
      const isShortOfMemory = context.fetches.unsentBytes.held > context.fetches.unsentBytes.max;
      const deliveries = await receiver
        .receive(subscription, {
          limit: isShortOfMemory ? 1 : outstanding.freeMessages,
          bytesMax: Math.min(outstanding.freeBytes, responseBytesMax),
          lockMs,
          jobsPerKey: subscription.attributes.isOrdered ? messagesPerKeyMax : 1,
          waitMs: Number.POSITIVE_INFINITY,
          holder: this.#holder,
          signal,
        })
        .catch(retryOrEnd);
      if (this.#ending.signal.aborted) return receiver.settle(subscription, deliveries, "return");
      if (deliveries.length === 0) continue;
      outstanding.add(deliveries, lockMs);
      this.#send(subscription, {}, deliveries);
    }
  }

  /** Waits until a time, or until the stream may be able to send. */
  #waitUntil(timeMs: number): Promise<void> {
    const { clock } = this.#options.context;
    return new Promise((resolve) => {
      const timer = Number.isFinite(timeMs)
        ? clock.setTimer(Math.max(0, timeMs - clock.monotonicMs()), resolve)
        : undefined;
      this.#wake = () => {
        timer?.cancel();
        resolve();
      };
    });
  }

  #send(
    { attributes }: Subscription,
    fields: Encodable<typeof streamingPullResponse>,
    deliveries: readonly Delivery[] = [],
  ): void {
    const { context, stream } = this.#options;
    if (this.#ending.signal.aborted) return;
    const subscriptionProperties = {
      exactlyOnceDeliveryEnabled: attributes.isExactlyOnce,
      messageOrderingEnabled: attributes.isOrdered,
    };
    const response = encodeReceived(deliveries, encode(streamingPullResponse, { ...fields, subscriptionProperties }));
    context.metrics.sentBytes.add(response.length, metricLabels);
    const hasCapacity = stream.write(response);
    release(response);
    if (hasCapacity) return;
    this.#blockedMs ??= context.clock.monotonicMs();
    this.#unsentBytes += response.length;
    context.fetches.unsentBytes.held += response.length;
  }

  /** Resumes reading requests, unless the client is far behind with the responses that they cause. */
  #continueReading(): void {
    const { stream } = this.#options;
    if (this.#ending.signal.aborted) return;
    if (this.#isHalfClosed && this.#requestsInFlight === 0) this.drain(okStatus);
    else if (this.#unsentBytes > 4 * responseBytesMax) stream.pause();
    else if (this.#requestsInFlight < requestsInFlightMax) stream.resume();
  }

  #unblock(): void {
    this.#options.context.fetches.unsentBytes.held -= this.#unsentBytes;
    this.#unsentBytes = 0;
    this.#blockedMs = undefined;
  }

  #stop(): void {
    if (this.#ending.signal.aborted) return;
    this.#ending.abort(new StatusError("CANCELLED", "the stream has ended"));
    this.subscriptionChanged();
    if (this.#holder === undefined) return;
    this.#options.services.streams.remove(this.#holder);
    this.#options.labels.subscriptions -= 1;
  }
}

/**
 * Rethrows an error with the status that ends the stream. Clients give up on most statuses; after UNAVAILABLE they
 * open a stream again, and learn of a deletion then.
 */
function retryOrEnd(error: unknown): never {
  const { status, message } = statusOf(error);
  throw new StatusError(status === "PERMISSION_DENIED" ? status : "UNAVAILABLE", message);
}

function confirmation(ackIds: readonly string[], results: readonly SettleResult[]) {
  if (ackIds.length === 0) return undefined;
  return Object.groupBy(ackIds, (_, at) => {
    if (results[at] === "done") return "ackIds";
    return typeof results[at] === "string" ? "invalidAckIds" : "temporaryFailedAckIds";
  });
}

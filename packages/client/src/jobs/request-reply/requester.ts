// `varve.request`: sends a request to a queue and waits for its reply. Each topic has one reply reader.

import { brandClass, ClusterError, uuidToText, validateTopicName } from "@varve/model";
import { type Timer, untilAborted } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import { withDefaults } from "../../base/options/options.ts";
import { type ConsumerRecord, detached } from "../../base/records/consumer-record.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import { withHeaders } from "../../base/records/with-headers.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import { closedError } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { Consumer } from "../../log/consumer/consumer.ts";
import { replyTopicOf } from "../../log/typed/topic.ts";
import { ReplyCipher } from "./reply-cipher.ts";
import { createReplyTopic, requestBounds, requestHeaders, type Send } from "./request-protocol.ts";
import { probeLeadMs, ServerProbe } from "./server-probe.ts";

/** The most requests of one client that may wait for a reply at once. */
export const pendingRequestsMax = 10_000;
/** How long the consumer of a reply topic stays open while no request waits for a reply. */
const replyReaderIdleMs = 60_000;

export interface RequestOptions extends CallOptions {
  /** Time limit from the call to the reply. Servers skip a request after it. Default 30,000. */
  readonly timeoutMs?: number | undefined;
}

/** Thrown by `request` when the server's handler threw. The message is that of the handler's error. */
export class RemoteError extends Error {
  static {
    brandClass(RemoteError, "RemoteError");
  }

  override readonly name = "RemoteError";
}

/**
 * Sends a client's requests and matches them with their replies, until `close`. A request is sent only
 * once the client is reading the reply topic, so that a fast reply is not missed.
 */
export class Requester {
  readonly #context: ClientContext;
  readonly #send: Send;
  readonly #readers = new Map<string, ReplyReader>();
  #pending = 0;
  #isClosed = false;

  constructor(context: ClientContext, send: Send) {
    this.#context = context;
    this.#send = send;
  }

  request(topic: string, record: ProducerRecord, options: RequestOptions): Promise<ConsumerRecord> {
    return this.#context.tracing.request(topic, () => this.#request(topic, record, options));
  }

  async #request(topic: string, record: ProducerRecord, options: RequestOptions): Promise<ConsumerRecord> {
    const { clock, entropy } = this.#context.ports;
    const { timeoutMs } = withDefaults(requestBounds, options);
    options.signal?.throwIfAborted();
    if (this.#isClosed) throw closedError();
    if (this.#pending >= pendingRequestsMax)
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `${pendingRequestsMax} requests are already waiting for a reply`,
      );
    const id = uuidToText(entropy.bytes(16));
    const request = withHeaders(record, {
      [requestHeaders.id]: id,
      [requestHeaders.deadline]: String(clock.wallMs() + timeoutMs),
    });
    const reader = this.#readerOf(topic);
    const reply = reader.expect(id);
    this.#pending += 1;
    let isStored = false;
    const probing = clock.setTimer(Math.max(timeoutMs / 2, timeoutMs - probeLeadMs), () => void reader.probe.refresh());
    try {
      const response = await withDeadline(clock, timeoutMs, `request to ${topic}`, options.signal, async (signal) => {
        const partition = await untilAborted(reader.partition, signal);
        const sent = this.#send(
          topic,
          withHeaders(request, {
            [requestHeaders.replyPartition]: String(partition),
            ...(reader.cipher && { [requestHeaders.replyKey]: reader.cipher.publicKey }),
          }),
          signal,
        );
        const replyAfterAck = sent.then(() => {
          isStored = true;
          return reply;
        });
        // The reply may arrive before the ack of the request.
        return untilAborted(Promise.race([reply, replyAfterAck]), signal);
      });
      const error = response.header(requestHeaders.error);
      if (error !== undefined) throw new RemoteError(error);
      return response;
    } catch (error) {
      if (
        !isStored ||
        options.signal?.aborted ||
        !(error instanceof ClusterError) ||
        error.code !== "REQUEST_TIMED_OUT"
      )
        throw error;
      throw new ClusterError(error.code, `${error.message}; ${reader.probe.finding}`);
    } finally {
      probing.cancel();
      this.#pending -= 1;
      reader.forget(id);
    }
  }

  /** Fails the requests that are waiting for a reply, and rejects new ones. */
  close(): void {
    this.#isClosed = true;
    for (const reader of [...this.#readers.values()]) reader.close(closedError());
  }

  #readerOf(topic: string): ReplyReader {
    const known = this.#readers.get(topic);
    if (known !== undefined) return known;
    validateTopicName(topic);
    validateTopicName(replyTopicOf(topic));
    const reader = new ReplyReader(this.#context, topic, () => this.#readers.delete(topic));
    this.#readers.set(topic, reader);
    return reader;
  }
}

/**
 * Consumes one partition of a reply topic, and passes each reply to the request of this client that
 * awaits it. Replies to other clients are ignored. Closing the reader fails its waiting requests, and
 * later requests get a new reader, so that none waits on a dead consumer.
 */
class ReplyReader {
  /**
   * The partition to which servers must reply. Resolves once the consumer has its start offset, and so
   * misses no later reply.
   */
  readonly partition: Promise<number>;
  readonly probe: ServerProbe;
  readonly cipher: ReplyCipher | undefined;
  readonly #context: ClientContext;
  readonly #onClosed: () => void;
  readonly #expected = new Map<string, PromiseWithResolvers<ConsumerRecord>>();
  readonly #closing = new AbortController();
  #idleTimer: Timer | undefined;

  constructor(context: ClientContext, topic: string, onClosed: () => void) {
    this.#context = context;
    this.#onClosed = onClosed;
    this.probe = new ServerProbe(context, topic, this.#closing.signal);
    this.cipher = ReplyCipher.of(context);
    this.partition = this.#open(topic);
    this.partition.catch((error: unknown) => this.close(error));
  }

  expect(id: string): Promise<ConsumerRecord> {
    const reply = Promise.withResolvers<ConsumerRecord>();
    // The caller awaits it only after `partition`, which fails for the same reason.
    reply.promise.catch(() => {});
    this.#expected.set(id, reply);
    this.#idleTimer?.cancel();
    return reply.promise;
  }

  forget(id: string): void {
    this.#expected.delete(id);
    if (this.#expected.size > 0 || this.#closing.signal.aborted) return;
    this.#idleTimer = this.#context.ports.clock.setTimer(replyReaderIdleMs, () => this.close(closedError()));
  }

  close(reason: unknown): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort(reason);
    this.#idleTimer?.cancel();
    for (const { reject } of this.#expected.values()) reject(reason);
    this.#onClosed();
  }

  async #open(requestTopic: string): Promise<number> {
    const context = this.#context;
    const { signal } = this.#closing;
    const topic = replyTopicOf(requestTopic);
    await context.metadata.resolve(requestTopic, signal);
    await createReplyTopic(context, requestTopic, "read", signal);
    const { partitions } = await context.metadata.resolve(topic, signal);
    const available = [...partitions.keys()].filter((index) => partitions[index]!.leader !== undefined);
    const partition = available[context.ports.entropy.u32() % available.length] ?? 0;
    const options = { from: "latest", onOutOfRange: "earliest", onDamaged: "skip", signal } as const;
    const consumer = new Consumer(context, [{ topic, partition }], options, () => {});
    this.#read(consumer).catch((error: unknown) => this.close(error));
    await consumer.ready({ signal });
    return partition;
  }

  async #read(consumer: Consumer): Promise<void> {
    for await (const record of consumer) {
      const expected = this.#expected.get(record.keyText() ?? "");
      if (expected === undefined) continue;
      // A server of 0.5.0 does not encrypt.
      const serverKey = record.header(requestHeaders.sealedBy);
      const reply = serverKey === undefined ? detached(record) : this.cipher?.open(detached(record), serverKey);
      if (reply !== undefined) expected.resolve(reply);
    }
  }
}

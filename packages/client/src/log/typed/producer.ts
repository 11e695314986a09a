// The producer that applications get. It extends the one in producer/producer.ts to accept typed topics.

import { ClusterError, toFailure } from "@varve/model";
import { DeliveryError } from "../../base/errors/errors.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Receipt, Settled } from "../../base/records/receipt.ts";
import { abandonable } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { Producer as UntypedProducer } from "../producer/producer.ts";
import type { ProducerOptions, SendOptions, WaitOptions } from "../producer/producer-options.ts";
import type { ProducerRecordOf } from "./inference.ts";
import { type Records, SendOrder } from "./send-order.ts";
import { type TopicRef, topicName } from "./topic.ts";

/** `post` signals backpressure by returning false while this many records are waiting for an async schema or codec. */
export const latePostsMax = 4_096;

// Declared before the class for the reason given in varve.ts.
export interface Producer {
  /**
   * Validates, encodes and sends a record to a typed topic.
   * @throws {InvalidValueError} if the value does not match the topic's schema.
   */
  send<T extends TopicRef>(topic: T, record: ProducerRecordOf<T>, options?: SendOptions): Promise<Receipt>;
  /**
   * Buffers a record for a typed topic without creating a promise.
   * @throws {InvalidValueError} if the value does not match the topic's schema. With an async
   * schema or codec, that error is the `cause` of a delivery failure instead.
   */
  post<T extends TopicRef>(topic: T, record: ProducerRecordOf<T>, settled?: Settled): boolean;
}

/** Batches records and sends them to partition leaders, with retries. */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the interface only adds overloads
export class Producer extends UntypedProducer {
  readonly #order: SendOrder;
  /**
   * The `post` calls whose records had to wait for an async schema or codec, or behind such a record. Each stays
   * here until its record is acknowledged or has failed.
   */
  readonly #latePosts = new Set<Promise<void>>();
  #unreported: DeliveryError | undefined;
  #isClosing = false;

  /** Creates a producer. Applications call `varve.producer` instead. */
  constructor(context: ClientContext, options: ProducerOptions, onClosed: (producer: UntypedProducer) => void) {
    super(context, options, onClosed);
    this.#order = new SendOrder(context, options);
  }

  override send(topic: string, record: ProducerRecord, options?: SendOptions): Promise<Receipt>;
  override send(topic: TopicRef, record: unknown, options?: SendOptions): Promise<Receipt> {
    if (this.#isClosing) return Promise.reject(closedError());
    if (this.#order.isDirect(topic)) return super.send(topic, record as ProducerRecord, options);
    return this.#order.send(topic, record, {
      pass: (name, encoded) => super.send(name, encoded as ProducerRecord, options),
      failed: (name, error) => this.stopTopic(name, error),
      signal: options?.signal,
    });
  }

  override post(topic: string, record: ProducerRecord, settled?: Settled): boolean;
  override post(topic: TopicRef, record: unknown, settled?: Settled): boolean {
    if (this.#isClosing) throw closedError();
    if (this.#order.isDirect(topic)) return super.post(topic, record as ProducerRecord, settled);
    return this.#postInOrder(topic, record, settled);
  }

  override async ready(options: WaitOptions = {}): Promise<void> {
    if (this.#latePosts.size > 0) await this.#order.passed(options.signal);
    while (this.#latePosts.size >= latePostsMax)
      await abandonable(this.#latePosts.values().next().value!, options.signal);
    return super.ready(options);
  }

  override flush(options: WaitOptions = {}): Promise<void> {
    const isIdle = this.#order.waiting === 0 && this.#latePosts.size === 0 && this.#unreported === undefined;
    return isIdle ? super.flush(options) : this.#flushInOrder(options);
  }

  override close(options: WaitOptions = {}): Promise<void> {
    if (this.#order.waiting === 0) return super.close(options);
    this.#isClosing = true;
    return this.#order
      .passed(options.signal)
      .catch(() => this.#order.abandon(closedError()))
      .then(() => super.close(options));
  }

  #postInOrder(topic: TopicRef, record: unknown, settled: Settled | undefined): boolean {
    const post = (name: string, encoded: Records) => super.post(name, encoded as ProducerRecord, settled);
    try {
      return this.#order.submit(topic, record, post, (wait) => {
        const sent = wait({
          pass: (name, encoded) => super.send(name, encoded as ProducerRecord),
          failed: (name, error) => this.stopTopic(name, error),
        });
        return this.#track(topicName(topic), sent, settled);
      });
    } catch (error) {
      // A full buffer is no failure of the record.
      if (toFailure(error).code === "INVALID_RECORD") this.stopTopic(topicName(topic), error);
      throw error;
    }
  }

  #track(topic: string, sent: Promise<Receipt>, settled: Settled | undefined): boolean {
    const end: Settled = (error, receipt) => {
      this.#latePosts.delete(post);
      if (typeof settled === "function") settled(error, receipt);
      else this.#unreported ??= error;
    };
    const post = sent.then(
      (receipt) => end(undefined, receipt),
      (error: unknown) => end(deliveryErrorOf(topic, error), undefined),
    );
    this.#latePosts.add(post);
    return this.#latePosts.size < latePostsMax;
  }

  async #flushInOrder(options: WaitOptions): Promise<void> {
    const posts = [...this.#latePosts];
    await this.#order.passed(options.signal);
    await super.flush(options);
    await abandonable(Promise.all(posts), options.signal);
    const unreported = this.#unreported;
    this.#unreported = undefined;
    if (unreported !== undefined) throw unreported;
  }
}

export function deliveryErrorOf(topic: string, cause: unknown): DeliveryError {
  if (cause instanceof DeliveryError) return cause;
  const { code, message } = toFailure(cause);
  return new DeliveryError(code, message, { topic, partition: undefined, outcome: "refused", cause });
}

function closedError(): ClusterError {
  return new ClusterError("INVALID_REQUEST", "the producer is closed");
}

// The producer that applications get. It extends `UntypedProducer` to accept typed topics.

import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import type { Settled } from "../../base/errors/errors.ts";
import type { Receipt } from "../../base/receipt.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { BatchFormat } from "../producer/batch-format.ts";
import type { SendOptions } from "../producer/producer-options.ts";
import { UntypedProducer } from "../producer/untyped-producer.ts";
import { encodeRecords, type Records } from "./encode-records.ts";
import type { ProducerRecordOf } from "./inference.ts";
import { isTopic, type TopicRef, topicName } from "./topic.ts";

// Declared before the class for the reason given in varve.ts.
export interface Producer {
  /** Sends a list of records. Its errors are those of a list in `varve.send`. */
  send<T extends TopicRef>(
    topic: T,
    records: readonly ProducerRecordOf<T>[],
    options?: SendOptions,
  ): Promise<readonly Receipt[]>;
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
  override send(topic: string, record: ProducerRecord, options?: SendOptions): Promise<Receipt>;
  override send(topic: TopicRef, given: unknown, options?: SendOptions): Promise<Receipt | readonly Receipt[]> {
    this.checkOptions(options);
    return this.sendAny(topic, given, options ?? {});
  }

  /**
   * Encodes and sends a record or a list, in another format than the producer's if one is given.
   * @internal
   */
  sendAny(
    topic: TopicRef,
    given: unknown,
    options: SendOptions,
    format?: BatchFormat,
  ): Promise<Receipt | readonly Receipt[]> {
    try {
      const name = topicName<string>(topic);
      const encoded = this.#encode(topic, given);
      if (Array.isArray(given)) return this.sendAll(name, encoded as MaybePromise<ProducerRecord[]>, options, format);
      return isTopic(topic) && encoded instanceof Promise
        ? this.sendPending(name, encoded as Promise<ProducerRecord>, options, format)
        : this.sendOne(name, encoded as ProducerRecord, options, format);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  override post(topic: string, record: ProducerRecord, settled?: Settled): boolean;
  override post(topic: TopicRef, record: unknown, settled?: Settled): boolean {
    if (!isTopic(topic)) return super.post(topic, record as ProducerRecord, settled);
    const encoded = this.#encode(topic, record) as MaybePromise<ProducerRecord>;
    return encoded instanceof Promise
      ? this.postPending(topic.name, encoded, settled)
      : super.post(topic.name, encoded, settled);
  }

  #encode(topic: TopicRef, given: unknown): MaybePromise<Records> {
    try {
      return encodeRecords(topic, given);
    } catch (error) {
      this.stopTopic(topicName<string>(topic), error);
      throw error;
    }
  }
}

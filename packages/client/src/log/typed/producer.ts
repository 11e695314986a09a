// The producer that applications get. It extends `UntypedProducer` to accept typed topics.

import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import type { Settled } from "../../base/errors/errors.ts";
import type { Receipt } from "../../base/receipt.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { SendOptions } from "../producer/producer-options.ts";
import { UntypedProducer } from "../producer/untyped-producer.ts";
import { encodeRecords } from "./encode-records.ts";
import type { ProducerRecordOf } from "./inference.ts";
import { isTopic, type Topic, type TopicRef } from "./topic.ts";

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
  override send(topic: string, record: ProducerRecord, options?: SendOptions): Promise<Receipt>;
  override send(topic: TopicRef, record: unknown, options?: SendOptions): Promise<Receipt> {
    return isTopic(topic)
      ? this.#sendTyped(topic, record, options)
      : super.send(topic, record as ProducerRecord, options);
  }

  override post(topic: string, record: ProducerRecord, settled?: Settled): boolean;
  override post(topic: TopicRef, record: unknown, settled?: Settled): boolean {
    if (!isTopic(topic)) return super.post(topic, record as ProducerRecord, settled);
    const encoded = this.#encode(topic, record);
    return encoded instanceof Promise
      ? this.postPending(topic.name, encoded, settled)
      : super.post(topic.name, encoded, settled);
  }

  #sendTyped(topic: Topic, record: unknown, options: SendOptions | undefined): Promise<Receipt> {
    try {
      const encoded = this.#encode(topic, record);
      if (!(encoded instanceof Promise)) return super.send(topic.name, encoded, options);
      this.checkOptions(options);
      return this.sendPending(topic.name, encoded, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #encode(topic: Topic, record: unknown): MaybePromise<ProducerRecord> {
    try {
      return encodeRecords(topic, record) as MaybePromise<ProducerRecord>;
    } catch (error) {
      this.stopTopic(topic.name, error);
      throw error;
    }
  }
}

// Holds a client's idempotent acks=all producer, and replaces one that has stopped.

import type { ErrorCode, Producer, ProducerOptions, TopicId, Varve } from "@varve/client";
import { producerBounds } from "@varve/client/tooling";
import { gatewayDeliveryMs } from "../limits.ts";

/** Errors that concern one record, and say nothing about the producer or the partition. */
export const recordFaults: readonly ErrorCode[] = [
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
];

/** The largest batch that a producer allows, so that only a topic's `max.message.bytes` limits a record. */
const batchBytesMax = producerBounds.batchBytesMax.max;

export class ProducerSlot {
  readonly #varve: Varve;
  readonly #options: ProducerOptions;
  #producer: Producer | undefined;

  constructor(varve: Varve, options: ProducerOptions) {
    this.#varve = varve;
    this.#options = {
      batchBytesMax,
      deliveryTimeoutMs: gatewayDeliveryMs,
      requestTimeoutMs: gatewayDeliveryMs / 2,
      // A cluster that returns after a forced promotion has discarded records. They are not the next publisher's.
      reportLoss: false,
      ...options,
    };
  }

  /**
   * The shared producer. Never close or flush it.
   * @throws {ClusterError} once the client is closed.
   */
  get producer(): Producer {
    this.#producer ??= this.#varve.producer(this.#options);
    return this.#producer;
  }

  /** Returns the shared producer for a topic. With a `topicId`, its records reach no other topic of that name. */
  producerFor(topic: string, topicId: TopicId | undefined): Producer {
    while (topicId !== undefined && !this.producer.pin(topic, topicId)) this.replace(this.#producer);
    return this.producer;
  }

  holds(producer: Producer | undefined): boolean {
    return this.#producer === producer;
  }

  /**
   * Closes `old` if it is the current producer, so that the next use creates one. It still delivers the records
   * that it has.
   */
  replace(old: Producer | undefined): void {
    if (old === undefined || this.#producer !== old) return;
    this.#producer = undefined;
    old.close().catch(() => {});
  }
}

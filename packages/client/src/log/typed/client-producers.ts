// The producers of one client: those that the application has created, and the shared one behind `send`.

import type { Acks } from "@varve/api";
import type { Codec } from "@varve/model";
import type { Receipt } from "../../base/receipt.ts";
import { closedError } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { ProducerOptions, SendOptions, WaitOptions } from "../producer/producer-options.ts";
import type { UntypedProducer } from "../producer/untyped-producer.ts";
import { Producer } from "./producer.ts";
import type { TopicRef } from "./topic.ts";

export interface VarveSendOptions extends SendOptions {
  /**
   * When a record is acknowledged. Default "all": once it is on disk on all in-sync replicas. Records that share a
   * batch get the strongest of their acks.
   */
  readonly acks?: Acks | undefined;
  /** The codec for the record's batch, unless an earlier record of that batch has chosen one. Default "none". */
  readonly compression?: Codec | undefined;
}

export class ClientProducers {
  readonly #context: ClientContext;
  readonly #producers = new Set<UntypedProducer>();
  #shared: Producer | undefined;
  #isClosed = false;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * The producer behind `varve.send` and the queues' adds. One that has failed is replaced.
   * @throws {ClusterError} if the client is closed.
   */
  get shared(): Producer {
    this.#shared ??= this.create({});
    return this.#shared;
  }

  create(options: ProducerOptions): Producer {
    if (this.#isClosed) throw closedError();
    const producer = new Producer(this.#context, options, (closed) => {
      this.#producers.delete(closed);
      if (this.#shared === closed) this.#shared = undefined;
    });
    this.#producers.add(producer);
    return producer;
  }

  /** Implements `varve.send`. It rejects rather than throws. */
  send(topic: TopicRef, given: unknown, options: VarveSendOptions): Promise<Receipt | readonly Receipt[]> {
    try {
      this.#context.unknownOptions.check("send", options);
      const producer = this.shared;
      const { acks = "all", compression = "none" } = options;
      const format = acks === "all" && compression === "none" ? undefined : producer.formatOf(acks, compression);
      return producer.sendAny(topic, given, options, format);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Flushes and closes each producer. */
  async close(options: WaitOptions): Promise<PromiseSettledResult<void>[]> {
    this.#isClosed = true;
    return Promise.allSettled([...this.#producers].map((producer) => producer.close(options)));
  }
}

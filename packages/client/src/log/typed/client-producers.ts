// The producers of one client: those that the application has created, and the shared ones behind `send`.

import type { Acks } from "@varve/api";
import type { Codec } from "@varve/model";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Receipt } from "../../base/records/receipt.ts";
import { closedError } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Producer as UntypedProducer } from "../producer/producer.ts";
import {
  type ProducerOptions,
  type SendOptions,
  sendOptionsOf,
  type WaitOptions,
} from "../producer/producer-options.ts";
import { KeyOrder } from "./key-order.ts";
import { Producer } from "./producer.ts";

export interface VarveSendOptions extends SendOptions {
  /** When a record is acknowledged. Default "all": once it is on disk on all in-sync replicas. */
  readonly acks?: Acks | undefined;
  /** The codec for record batches. Default "none". */
  readonly compression?: Codec | undefined;
}

export class ClientProducers {
  readonly #context: ClientContext;
  /** The shared producers, keyed by acks and compression. */
  readonly #senders = new Map<string, Producer>();
  readonly #producers = new Set<UntypedProducer>();
  readonly #keyOrder: KeyOrder;
  #isClosed = false;

  constructor(context: ClientContext) {
    this.#context = context;
    this.#keyOrder = new KeyOrder(context.ports.clock);
  }

  create(options: ProducerOptions): Producer {
    if (this.#isClosed) throw closedError();
    const producer = new Producer(this.#context, options, (closed) => this.#forget(closed));
    this.#producers.add(producer);
    return producer;
  }

  /**
   * Sends records through the shared producer for these `acks` and `compression`.
   * @param sends gets the promise of each record that is sent.
   */
  async send(
    topic: string,
    records: ProducerRecord | readonly ProducerRecord[],
    options: VarveSendOptions,
    sends?: Promise<Receipt>[],
  ): Promise<Receipt | readonly Receipt[]> {
    this.#context.unknownOptions.check("send", options);
    const producer = this.#sender(options);
    const own = sendOptionsOf(options);
    return this.#keyOrder.send<Receipt | readonly Receipt[]>(producer, topic, records, own.signal, (ready) =>
      isSeveral(ready) ? producer.sendAll(topic, ready, own, sends) : producer.send(topic, ready, own),
    );
  }

  /**
   * Sends records in one batch, so that they get consecutive offsets in one partition. They keep their order with
   * the records of `send`.
   */
  async sendWhole(topic: string, records: readonly ProducerRecord[]): Promise<Receipt> {
    const producer = this.#sender({});
    return this.#keyOrder.send(producer, topic, records, undefined, (ready) =>
      producer.sendWhole(topic, [ready].flat()),
    );
  }

  /** Flushes and closes each producer. */
  async close(options: WaitOptions): Promise<PromiseSettledResult<void>[]> {
    this.#isClosed = true;
    if (this.#keyOrder.hasWaiting) await this.#keyOrder.close(options.signal);
    return Promise.allSettled([...this.#producers].map((producer) => producer.close(options)));
  }

  #sender({ acks = "all", compression = "none" }: VarveSendOptions): Producer {
    const key = `${acks} ${compression}`;
    const producer = this.#senders.get(key) ?? this.create({ acks, compression });
    this.#senders.set(key, producer);
    return producer;
  }

  #forget(producer: UntypedProducer): void {
    this.#producers.delete(producer);
    for (const [key, sender] of this.#senders) if (sender === producer) this.#senders.delete(key);
  }
}

function isSeveral(records: ProducerRecord | readonly ProducerRecord[]): records is readonly ProducerRecord[] {
  return Array.isArray(records);
}

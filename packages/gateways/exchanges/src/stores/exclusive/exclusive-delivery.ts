// One delivery of an exclusive queue's message, which passes the consumer's ack to the queue at most once.

import type { AcknowledgeType, DeliveryEnd } from "@varve/gateway";
import type { Delivery } from "../../contract.ts";
import type { QueueHost } from "./host.ts";
import type { Entry } from "./waiting-index.ts";

/** An optional callback for when an ack has taken effect, or has failed. */
export type Stored = Parameters<Delivery["settle"]>[1];

/** What a delivery needs from its exclusive queue. */
interface DeliveringQueue {
  readonly host: QueueHost;
  settle(entry: Entry, ackType: AcknowledgeType, stored: Stored): void;
}

export class ExclusiveDelivery implements Delivery {
  readonly count: number;
  readonly isRedelivered: boolean;
  readonly #entry: Entry;
  /**
   * The queue to which the ack goes. Undefined for a browsed message, and after the first ack, so that repeats
   * do nothing.
   */
  #queue: DeliveringQueue | undefined;

  constructor(queue: DeliveringQueue | undefined, entry: Entry) {
    this.count = entry.deliveries + 1;
    this.isRedelivered = entry.wasDelivered;
    this.#queue = queue;
    this.#entry = entry;
  }

  settle(end: DeliveryEnd, stored?: Stored): void {
    const queue = this.#queue;
    this.#queue = undefined;
    if (queue === undefined) reportStored(stored);
    else if (end !== "abandon") queue.settle(this.#entry, end, stored);
    else queue.settle(this.#entry, queue.host.isDraining() ? "return" : "release", stored);
  }
}

/** Reports the success of an ack that needs no write. The callback never runs inside this call. */
export function reportStored(stored: Stored): void {
  if (stored !== undefined) void Promise.resolve(undefined).then(stored);
}

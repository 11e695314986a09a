// What a consumer and a browser share: the caller's quota and permission, and the end of the subscription.

import type { ConsumerRecord } from "@varve/client";
import { type BusCaller, consumedBytes, type GatewayPorts, quotaRecheckMs } from "@varve/gateway";
import { InvariantError } from "@varve/model";
import type { Timer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { Delivery, Subscriber } from "../../contract.ts";
import { ExchangeError } from "../../errors.ts";
import type { Message } from "../../message/message.ts";
import type { Queue, Topology } from "../../topology/contract.ts";
import { deletedError } from "./failures.ts";
import { namesQueue } from "./layout.ts";

export interface LinkOptions {
  readonly ports: GatewayPorts;
  readonly topology: Topology;
  readonly caller: BusCaller;
  readonly queue: Queue;
  readonly subscriber: Subscriber;
}

/**
 * Decodes a record for delivery. Returns an error instead if the caller may not read it, or the queue was
 * deleted.
 */
export function readMessage(
  topology: Topology,
  caller: BusCaller,
  queue: Queue,
  record: ConsumerRecord,
): Message | ExchangeError {
  // A request for jobs creates a deleted group again, without its filter.
  if (queue.storage.kind === "shared" && !namesQueue(record, queue)) return deletedError(queue);
  const message = topology.messageOf(record, queue.name);
  return topology.checkDelivery(caller, queue, message) ?? message;
}

/**
 * The base class of a queue's consumers and browsers. Each is active, throttled while the fetch quota is used up,
 * or ended for good. Only an active one gets messages, so that none follows a cancel.
 */
export abstract class SubscriberLink {
  protected readonly options: LinkOptions;
  readonly #quota: RateQuota;
  /** The timer that wakes this subscriber to check its fetch quota again. Set only while the quota is used up. */
  #delay: Timer | undefined;
  #ended: Promise<void> | undefined;
  #isCancelledByOwner = false;

  constructor(options: LinkOptions) {
    const { session, clientId } = options.caller;
    this.options = options;
    this.#quota = session.quotasOf(clientId).fetchQuota;
  }

  abstract wake(): void;
  /** Frees the subclass's resources when the subscription ends. Called once. Never rejects. */
  protected abstract leave(): Promise<void>;

  credit(): number {
    if (this.#ended !== undefined || this.#delay !== undefined) return 0;
    const delayMs = this.#quota.delayMs();
    if (delayMs === 0) return Math.max(0, this.options.subscriber.credit());
    this.#delay = this.options.ports.clock.setTimer(Math.min(delayMs, quotaRecheckMs), () => {
      this.#delay = undefined;
      this.wake();
    });
    return 0;
  }

  cancel(): Promise<void> {
    this.#isCancelledByOwner = true;
    return this.#end();
  }

  /** Ends the subscription, and tells the subscriber. */
  protected abort(error: ExchangeError): void {
    if (this.#ended !== undefined) return;
    const { ports, topology, queue, subscriber } = this.options;
    void this.#end();
    ports.clock.defer(() => {
      if (this.#isCancelledByOwner) return;
      subscriber.cancelled(topology.queueById(queue.id) === undefined ? deletedError(queue) : error);
    });
  }

  /**
   * Decodes a record for delivery.
   * @returns undefined if the client may not read the message, which ends the subscription.
   */
  protected read(record: ConsumerRecord): Message | undefined {
    const { topology, caller, queue } = this.options;
    const message = readMessage(topology, caller, queue, record);
    if (!(message instanceof ExchangeError)) return message;
    this.abort(message);
    return undefined;
  }

  protected charge(record: ConsumerRecord): void {
    if (this.#quota.bytesPerSecond !== Infinity) this.#quota.charge(consumedBytes(record));
  }

  protected send(record: ConsumerRecord, message: Message, delivery: Delivery): void {
    this.charge(record);
    try {
      this.options.subscriber.deliver(message, delivery);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      const { ports, caller } = this.options;
      ports.logger.error("a consumer failed to take a message", { protocol: caller.protocol, error: error as Error });
      delivery.settle("release");
      this.abort(new ExchangeError("unavailable", "the gateway failed to deliver a message"));
    }
  }

  #end(): Promise<void> {
    this.#delay?.cancel();
    this.#ended ??= this.leave();
    return this.#ended;
  }
}

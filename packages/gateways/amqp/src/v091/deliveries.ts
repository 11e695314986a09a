// A channel's delivery tags: the messages that await their acks, and the acks of its transaction.

import type { DeliveryEnd } from "@varve/gateway";
import type { Delivery, ExchangeError, HostSession } from "@varve/gateway-exchanges";
import { bisect } from "@varve/model";
import { preconditionFailed } from "./errors.ts";

/** Counts the unacked deliveries of one consumer, for its prefetch limit. */
export interface Window {
  unacked: number;
}

interface Unacked {
  readonly tag: number;
  readonly delivery: Delivery;
  /**
   * The prefetch counter of the consumer that got the message. Undefined for `basic.get`, which has no prefetch
   * limit.
   */
  readonly window: Window | undefined;
  /** Whether the client has acked or rejected the message. */
  isAcknowledged: boolean;
}

export class Deliveries {
  /** The number of unacked deliveries of all the channel's consumers, not counting `basic.get`. */
  consumed = 0;
  readonly #host: HostSession;
  /** The deliveries in tag order. Acked ones stay until they are the majority, and all before `#head` are acked. */
  #entries: Unacked[] = [];
  #head = 0;
  #unacked = 0;
  #uncommitted: (readonly [Unacked, DeliveryEnd])[] = [];
  #lastTag = 0;
  #hasUnstoredAcks = false;

  constructor(host: HostSession) {
    this.#host = host;
  }

  get size(): number {
    return this.#unacked + this.#uncommitted.length;
  }

  /**
   * Registers a delivery that awaits an ack.
   * @returns its delivery tag.
   */
  add(delivery: Delivery, window: Window | undefined): number {
    const tag = ++this.#lastTag;
    this.#entries.push({ tag, delivery, window, isAcknowledged: false });
    this.#unacked += 1;
    if (window !== undefined) {
      window.unacked += 1;
      this.consumed += 1;
    }
    return tag;
  }

  /**
   * Acknowledges a delivery at once, for a client that sends no acks.
   * @returns its delivery tag.
   */
  accept(delivery: Delivery): number {
    this.#hasUnstoredAcks = true;
    delivery.settle("accept");
    return ++this.#lastTag;
  }

  /**
   * Applies a client's ack, nack or reject. With `multiple`, the tag 0 means all deliveries.
   * @throws {AmqpError}
   */
  settle(tag: number, multiple: boolean, ackType: DeliveryEnd, isTransactional: boolean): void {
    const entries = this.#entries;
    const last = multiple && tag === 0 ? entries.length - 1 : this.#indexOf(tag);
    for (let at = multiple ? this.#head : last; at <= last; at += 1)
      if (!entries[at]!.isAcknowledged) this.#take(entries[at]!, ackType, isTransactional);
    if (multiple) this.#head = last + 1;
    if (entries.length > 2 * this.#unacked) this.#keep(entries.filter(isUnacked));
  }

  /** Resolves once the transaction's acks are durable. @throws {ExchangeError} */
  async commit(): Promise<void> {
    let failure: ExchangeError | undefined;
    const stored = (error: ExchangeError | undefined) => {
      failure ??= error;
    };
    for (const [entry, ackType] of this.#uncommitted.splice(0)) this.#apply(entry, ackType, stored);
    await this.whenStored();
    if (failure !== undefined) throw failure;
  }

  /** Discards the transaction's acks, so that their messages are unacked again. */
  rollback(): void {
    if (this.#uncommitted.length === 0) return;
    const entries = this.#entries.filter(isUnacked);
    for (const [entry] of this.#uncommitted.splice(0)) entries.push({ ...entry, isAcknowledged: false });
    this.#keep(entries.sort((one, other) => one.tag - other.tag));
  }

  /** Gives up all unacked messages, because the channel has closed. */
  abandon(): void {
    this.settle(0, true, "abandon", false);
  }

  /** Resolves once the acks so far are durable or have failed. Undefined if there were none since the last call. */
  whenStored(): Promise<void> | undefined {
    if (!this.#hasUnstoredAcks) return undefined;
    this.#hasUnstoredAcks = false;
    return this.#host.settled();
  }

  /**
   * Finds a delivery tag in `#entries`.
   * @throws {AmqpError} unless the tag awaits its ack.
   */
  #indexOf(tag: number): number {
    const entries = this.#entries;
    const low = bisect(this.#head, entries.length, (at) => entries[at]!.tag < tag);
    if (entries[low]?.tag !== tag || entries[low]!.isAcknowledged)
      throw preconditionFailed(`unknown delivery tag ${tag}`);
    return low;
  }

  #keep(unacked: Unacked[]): void {
    this.#entries = unacked;
    this.#head = 0;
    this.#unacked = unacked.length;
  }

  #take(entry: Unacked, ackType: DeliveryEnd, isTransactional: boolean): void {
    entry.isAcknowledged = true;
    this.#unacked -= 1;
    if (isTransactional) this.#uncommitted.push([entry, ackType]);
    else this.#apply(entry, ackType);
  }

  #apply({ delivery, window }: Unacked, ackType: DeliveryEnd, stored?: Parameters<Delivery["settle"]>[1]): void {
    this.#hasUnstoredAcks = true;
    delivery.settle(ackType, stored);
    if (window === undefined) return;
    window.unacked -= 1;
    this.consumed -= 1;
  }
}

function isUnacked({ isAcknowledged }: Unacked): boolean {
  return !isAcknowledged;
}

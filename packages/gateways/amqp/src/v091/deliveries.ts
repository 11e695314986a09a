// A channel's delivery tags: the messages that await their acks, and the acks of its transaction.

import type { DeliveryEnd } from "@varve/gateway";
import type { Delivery, ExchangeError, HostSession } from "@varve/gateway-exchanges";
import { preconditionFailed } from "./errors.ts";

/** Counts the deliveries of one consumer. */
export interface Window {
  unacked: number;
}

interface Unacked {
  readonly tag: number;
  readonly delivery: Delivery;
  /** Undefined for `basic.get`, which no prefetch limits. */
  readonly window: Window | undefined;
}

export class Deliveries {
  /** Those of all consumers. */
  consumed = 0;
  readonly #host: HostSession;
  /** In the order of their tags. */
  #unacked = new Map<number, Unacked>();
  #uncommitted: (readonly [Unacked, DeliveryEnd])[] = [];
  #lastTag = 0;
  #hasUnstoredVerdicts = false;

  constructor(host: HostSession) {
    this.#host = host;
  }

  get size(): number {
    return this.#unacked.size + this.#uncommitted.length;
  }

  /** @returns its delivery tag. */
  add(delivery: Delivery, window: Window | undefined): number {
    const tag = ++this.#lastTag;
    this.#unacked.set(tag, { tag, delivery, window });
    if (window !== undefined) {
      window.unacked += 1;
      this.consumed += 1;
    }
    return tag;
  }

  /** For a message that needs no ack. @returns its delivery tag. */
  accept(delivery: Delivery): number {
    this.#hasUnstoredVerdicts = true;
    delivery.settle("accept");
    return ++this.#lastTag;
  }

  /** With `multiple`, the tag 0 means all. @throws {AmqpError} */
  settle(tag: number, multiple: boolean, verdict: DeliveryEnd, isTransactional: boolean): void {
    const named = this.#unacked.get(tag);
    if (named === undefined && !(multiple && tag === 0)) throw preconditionFailed(`unknown delivery tag ${tag}`);
    if (named !== undefined && !multiple) return this.#take(named, verdict, isTransactional);
    for (const entry of this.#unacked.values()) {
      this.#take(entry, verdict, isTransactional);
      if (entry === named) break;
    }
  }

  /** Resolves once the transaction's acks are durable. @throws {ExchangeError} */
  async commit(): Promise<void> {
    let failure: ExchangeError | undefined;
    const stored = (error: ExchangeError | undefined) => {
      failure ??= error;
    };
    for (const [entry, verdict] of this.#uncommitted.splice(0)) this.#apply(entry, verdict, stored);
    await this.whenStored();
    if (failure !== undefined) throw failure;
  }

  /** The transaction's messages await their acks again. */
  rollback(): void {
    if (this.#uncommitted.length === 0) return;
    const entries = [...this.#uncommitted.splice(0).map(([entry]) => entry), ...this.#unacked.values()];
    this.#unacked = new Map(entries.sort((one, other) => one.tag - other.tag).map((entry) => [entry.tag, entry]));
  }

  /** The channel has closed. */
  abandon(): void {
    this.settle(0, true, "abandon", false);
  }

  /** Resolves once the verdicts so far are durable or have failed. Undefined if there were none since the last call. */
  whenStored(): Promise<void> | undefined {
    if (!this.#hasUnstoredVerdicts) return undefined;
    this.#hasUnstoredVerdicts = false;
    return this.#host.settled();
  }

  #take(entry: Unacked, verdict: DeliveryEnd, isTransactional: boolean): void {
    this.#unacked.delete(entry.tag);
    if (isTransactional) this.#uncommitted.push([entry, verdict]);
    else this.#apply(entry, verdict);
  }

  #apply({ delivery, window }: Unacked, verdict: DeliveryEnd, stored?: Parameters<Delivery["settle"]>[1]): void {
    this.#hasUnstoredVerdicts = true;
    delivery.settle(verdict, stored);
    if (window === undefined) return;
    window.unacked -= 1;
    this.consumed -= 1;
  }
}

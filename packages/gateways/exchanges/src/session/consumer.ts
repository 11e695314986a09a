// A client's consumer of a queue. It passes messages from the queue's store to the protocol's
// subscriber, and asks for none while it is not an active consumer.

import type { Clock } from "@varve/runtime";
import type { Consumer, ConsumerOptions, Delivery, Subscriber } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import type { Message } from "../message/message.ts";
import { consumerTimeoutOf } from "../topology/arguments.ts";
import type { Queue } from "../topology/contract.ts";
import type { Claimant } from "./claims.ts";
import type { Deliveries } from "./deliveries.ts";
import type { ConsumerStatus } from "./directory.ts";
import type { LocalConsumer, LocalConsumers } from "./local-consumers.ts";
import { closedError } from "./queues.ts";

export interface ConsumerHost {
  readonly clock: Clock;
  readonly deliveries: Deliveries;
  readonly consumers: Set<SessionConsumer>;
  readonly localConsumers: LocalConsumers;
  lose(): void;
}

export class SessionConsumer implements Consumer, Subscriber, Claimant, LocalConsumer {
  readonly isExclusive: boolean;
  readonly isBrowser: boolean;
  readonly priority: number;
  readonly hasSelector: boolean;
  readonly #host: ConsumerHost;
  readonly #queue: Queue;
  readonly #timeoutMs: number | undefined;
  readonly #details: ConsumerOptions["details"];
  readonly #subscriber: Subscriber;
  readonly #leave: (hasConsumed: boolean) => Promise<void>;
  readonly #awaitReturns: ((signal: AbortSignal) => Promise<void>) | undefined;
  /**
   * This consumer's latest wait to become active, which ends once the previous active consumer's
   * messages are back in the queue.
   */
  #activation: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;
  #inner: Consumer | undefined;
  /**
   * How many of this consumer's messages have no stored ack yet. Counted only in queues where a
   * consumer with a higher priority can replace the active one, and must wait for those acks.
   */
  #unsettled = 0;
  #onSettled: (() => void) | undefined;
  #isActive = false;
  #isWoken = false;
  #failure: ExchangeError | undefined;
  #cancelled: Promise<void> | undefined;

  /**
   * Creates a client's consumer of a queue. It receives nothing before `start`.
   * @param leave unregisters the consumer from the queue.
   * @param awaitReturns resolves once the previous active consumer's messages are back in the queue.
   *   This consumer awaits it each time before it becomes active.
   */
  constructor(
    host: ConsumerHost,
    queue: Queue,
    subscriber: Subscriber,
    options: ConsumerOptions,
    leave: (hasConsumed: boolean) => Promise<void>,
    awaitReturns?: (signal: AbortSignal) => Promise<void>,
  ) {
    this.isExclusive = options.isExclusive === true;
    this.isBrowser = options.isBrowser === true;
    this.priority = options.priority ?? 0;
    this.hasSelector = options.selector !== undefined;
    this.#host = host;
    this.#queue = queue;
    this.#timeoutMs = consumerTimeoutOf(options.arguments) ?? queue.rules.consumerTimeoutMs;
    this.#details = options.details;
    this.#subscriber = subscriber;
    this.#leave = leave;
    this.#awaitReturns = awaitReturns;
  }

  /**
   * Starts this consumer, and unregisters it again if that fails.
   * @param open registers the consumer with the queue, and starts reading the queue's messages.
   */
  async start(open: () => Promise<Consumer>, signal: AbortSignal): Promise<void> {
    this.#host.consumers.add(this);
    let inner: Consumer | undefined;
    try {
      inner = await open();
      signal.throwIfAborted();
      if (this.#cancelled !== undefined) throw closedError();
      this.#inner = inner;
      if (!this.isBrowser) this.#host.localConsumers.add(this.#queue, this);
    } catch (error) {
      this.#host.consumers.delete(this);
      this.#activation?.stop.abort();
      void Promise.resolve(inner?.cancel()).then(() => this.#leave(false));
      throw this.#failure ?? error;
    }
  }

  get status(): ConsumerStatus {
    return { queue: this.#queue.name, isExclusive: this.isExclusive, isActive: this.#isActive, details: this.#details };
  }

  wake(): void {
    this.#isWoken = true;
    if (this.#isActive && this.#cancelled === undefined) this.#inner!.wake();
  }

  async drain(): Promise<void> {
    this.#isWoken = true;
    if (this.#activation !== undefined) await this.#activation.ended;
    if (this.#isActive && this.#cancelled === undefined) await this.#inner!.drain();
  }

  cancel(): Promise<void> {
    this.#activation?.stop.abort();
    this.#host.consumers.delete(this);
    this.#host.localConsumers.delete(this.#queue, this);
    // A consumer that is still starting cleans up when its start ends.
    this.#cancelled ??= this.#inner?.cancel().then(() => this.#leave(true)) ?? Promise.resolve();
    return this.#cancelled;
  }

  credit(): number {
    return this.isBrowser ? this.ownCredit() : this.#host.localConsumers.creditOf(this.#queue, this);
  }

  blockedCredit(): number {
    return this.#isActive && this.#cancelled === undefined ? (this.#subscriber.blockedCredit?.() ?? 0) : 0;
  }

  ownCredit(): number {
    return this.#isActive && this.#isWoken && this.#cancelled === undefined ? this.#subscriber.credit() : 0;
  }

  deliver(message: Message, delivery: Delivery): void {
    if (this.isBrowser) return this.#subscriber.deliver(message, delivery);
    const { deliveries, localConsumers } = this.#host;
    localConsumers.delivered(this.#queue);
    const isCounted = this.#queue.rules.hasTakeovers === true;
    if (isCounted) this.#unsettled += 1;
    const ended = isCounted ? this.#ended : undefined;
    this.#subscriber.deliver(message, deliveries.track(delivery, this.#queue, this.#timeoutMs, this.#timedOut, ended));
  }

  get hasUnsettled(): boolean {
    return this.#unsettled > 0;
  }

  whenSettled(callback: () => void): void {
    this.#onSettled = callback;
  }

  readonly #ended = (): void => {
    if (--this.#unsettled > 0) return;
    const callback = this.#onSettled;
    this.#onSettled = undefined;
    callback?.();
  };

  readonly #timedOut = (error: ExchangeError): void => {
    if (this.#subscriber.timedOut === undefined) this.cancelled(error);
    else this.#subscriber.timedOut(error);
  };

  cancelled(error: ExchangeError): void {
    if (this.#cancelled !== undefined) return;
    this.#failure = error;
    void this.cancel();
    // The protocol may not have received the consumer yet.
    if (this.#inner !== undefined) this.#host.clock.defer(() => this.#subscriber.cancelled(error));
  }

  setActive(isActive: boolean): void {
    this.#activation?.stop.abort();
    const stop = new AbortController();
    const apply = () => {
      if (stop.signal.aborted) return;
      this.#isActive = isActive;
      if (this.#isWoken) this.wake();
    };
    if (!isActive || this.#awaitReturns === undefined || this.#cancelled !== undefined) return apply();
    const failed = (error: unknown) => {
      // The store's consumer meets the same failure, and reports it.
      if (!stop.signal.aborted && !(error instanceof ExchangeError)) throw error;
    };
    this.#activation = { stop, ended: this.#awaitReturns(stop.signal).catch(failed).then(apply) };
  }

  claimLost(): void {
    this.setActive(false);
    if (this.#cancelled === undefined) this.#host.lose();
  }
}

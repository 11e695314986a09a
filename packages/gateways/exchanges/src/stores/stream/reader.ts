// One consumer of a stream. It takes records from a live subscription as far as its credit goes. An ack only frees
// credit, since a stream keeps no position for its consumers.

import type { ConsumerRecord } from "@varve/client";
import type { StreamEvent, Subscription } from "@varve/gateway";
import { failureOf } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Consumer, Delivery } from "../../contract.ts";
import { ExchangeError } from "../../errors.ts";
import type { Message } from "../../message/message.ts";
import { errorOfFailure } from "../group/failures.ts";
import { type LinkOptions, SubscriberLink } from "../group/subscriber-link.ts";

const drainPollMs = 20;

export class StreamReader extends SubscriberLink implements Consumer {
  readonly #subscription: Subscription;
  readonly #matches: (message: Message) => boolean;
  readonly #endOffset: () => Promise<number>;
  /**
   * The received records that wait until the consumer can take them, in reverse order. While any wait, no more are
   * requested, which bounds their memory.
   */
  #waiting: ConsumerRecord[] = [];
  #isWakeDue = false;

  constructor(
    options: LinkOptions,
    subscription: Subscription,
    matches: (message: Message) => boolean,
    endOffset: () => Promise<number>,
  ) {
    super(options);
    this.#subscription = subscription;
    this.#matches = matches;
    this.#endOffset = endOffset;
    const credit = () => (this.#waiting.length > 0 ? 0 : this.credit());
    subscription.start({
      isWritable: true,
      get credit() {
        return credit();
      },
      send: (event) => this.#receive(event),
      end: (error) => this.#failed(error),
    });
  }

  wake(): void {
    if (this.#isWakeDue) return;
    this.#isWakeDue = true;
    this.options.ports.clock.defer(() => {
      this.#isWakeDue = false;
      this.#deliverWaiting();
      this.#subscription.resume();
    });
  }

  async drain(): Promise<void> {
    this.wake();
    const end = await this.#endOffset();
    while (this.credit() > 0 && (this.#waiting.length > 0 || (this.#subscription.offsetIn(0) ?? end) < end))
      await sleep(this.options.ports.clock, drainPollMs);
  }

  protected async leave(): Promise<void> {
    this.#waiting = [];
    this.#subscription.end(undefined);
  }

  /**
   * Does nothing, because the stream's subscription already charges the fetch quota, also for records that are
   * filtered out.
   */
  protected override charge(): void {}

  #receive(event: StreamEvent): void {
    if (event.kind !== "records") return;
    this.#waiting = [...event.records.map(({ record }) => record).reverse(), ...this.#waiting];
    this.#deliverWaiting();
  }

  #deliverWaiting(): void {
    while (this.#waiting.length > 0 && this.credit() > 0) {
      const record = this.#waiting.pop()!;
      const message = this.read(record);
      if (message !== undefined && this.#matches(message)) this.send(record, message, this.#deliveryOf(record));
    }
  }

  #deliveryOf({ offset }: ConsumerRecord): Delivery {
    const { clock } = this.options.ports;
    return {
      count: 1,
      isRedelivered: false,
      streamOffset: offset,
      settle: (_, stored) => stored && clock.defer(() => stored(undefined)),
    };
  }

  #failed(error: unknown): void {
    if (error === undefined) return;
    const failure = failureOf(error);
    if (failure.code === "TOPIC_AUTHORIZATION_FAILED") this.abort(new ExchangeError("denied", failure.message));
    else if (failure.code === "UNKNOWN_TOPIC_OR_PARTITION") this.abort(new ExchangeError("not-found", failure.message));
    else this.abort(errorOfFailure(failure));
  }
}

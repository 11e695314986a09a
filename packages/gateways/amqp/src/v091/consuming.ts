// A channel's consumers with their prefetch limits, and `basic.get`.

import type { Consumer, ConsumerOptions, Delivery, ExchangeError, Message, Subscriber } from "@varve/gateway-exchanges";
import { endpointBytes } from "../limits.ts";
import type { ConnectionContext, FailChannel } from "./context.ts";
import type { Deliveries, Window } from "./deliveries.ts";
import { AmqpError, preconditionFailed } from "./errors.ts";
import { connectionConsumersMax, creditMax, unackedMax } from "./limits.ts";
import { propertiesOfMessage, replyQueueName } from "./mapping.ts";
import { type Fields, methodId } from "./methods.ts";

interface ChannelConsumer extends Window {
  readonly tag: string;
  readonly needsAcks: boolean;
  /** The channel's prefetch count at the time when this consumer started. */
  readonly prefetch: number;
  /** The queue consumer that supplies the messages. Undefined while it is starting. */
  source: Consumer | undefined;
  /** The error with which the queue ended this consumer while it was starting. */
  failure: ExchangeError | undefined;
}

const unlimited = Number.POSITIVE_INFINITY;

export class Consuming {
  readonly #context: ConnectionContext;
  readonly #channel: number;
  readonly #deliveries: Deliveries;
  readonly #fail: FailChannel;
  readonly #consumers = new Map<string, ChannelConsumer>();
  /** The consumers that could take no more messages when their queue last asked. `wake` resumes them. */
  readonly #starved = new Set<ChannelConsumer>();
  #replies: { readonly consumer: ChannelConsumer; readonly address: string } | undefined;
  #consumerPrefetch = unlimited;
  #channelPrefetch = unlimited;
  #isFlowing = true;
  #isStopped = false;
  #isWakeDue = false;

  constructor(context: ConnectionContext, channel: number, deliveries: Deliveries, fail: FailChannel) {
    this.#context = context;
    this.#channel = channel;
    this.#deliveries = deliveries;
    this.#fail = fail;
  }

  get replyAddress(): string | undefined {
    return this.#replies?.address;
  }

  setPrefetch({ prefetchSize, prefetchCount, global }: Fields<"basic.qos">): void {
    if (prefetchSize !== 0) throw new AmqpError("NOT_IMPLEMENTED", `prefetch_size!=0 (${prefetchSize})`);
    if (global) this.#channelPrefetch = prefetchCount || unlimited;
    else this.#consumerPrefetch = prefetchCount || unlimited;
    this.wake();
  }

  setFlow(isFlowing: boolean): void {
    this.#isFlowing = isFlowing;
    this.wake();
  }

  /**
   * Lets the consumers that could take no more messages ask for more. Call it when that may have changed, as after
   * an ack. The acks of one socket read share one pass over the consumers.
   */
  wake(): void {
    if (this.#starved.size === 0 || this.#isWakeDue) return;
    this.#isWakeDue = true;
    void Promise.resolve().then(() => {
      this.#isWakeDue = false;
      for (const consumer of this.#starved) {
        if (this.#creditOf(consumer) === 0) continue;
        this.#starved.delete(consumer);
        consumer.source?.wake();
      }
    });
  }

  /** Stops all deliveries on the channel. Acks are still accepted. */
  stop(): void {
    this.#isStopped = true;
  }

  async consume(queue: string, method: Fields<"basic.consume">): Promise<void> {
    const { output, labels, account } = this.#context;
    const tag = method.consumerTag || this.#context.newConsumerTag();
    if (this.#consumers.has(tag)) throw new AmqpError("NOT_ALLOWED", `attempt to reuse consumer tag '${tag}'`);
    if (labels.subscriptions >= connectionConsumersMax)
      throw new AmqpError("NOT_ALLOWED", `a connection may have ${connectionConsumersMax} consumers`);
    const consumer: ChannelConsumer = {
      tag,
      needsAcks: !method.noAck,
      prefetch: this.#consumerPrefetch,
      unacked: 0,
      source: undefined,
      failure: undefined,
    };
    if (method.noLocal) this.#context.warnIgnored("consumer flag", "no-local");
    const prefetch = consumer.prefetch === unlimited ? 0 : consumer.prefetch;
    const details = { tag, channel: this.#channel, needsAcks: consumer.needsAcks, prefetch };
    account.take(endpointBytes);
    consumer.source = await this.#openSource(queue, consumer, { ...optionsOf(method), details }).catch((error) => {
      account.release(endpointBytes);
      throw error;
    });
    this.#consumers.set(tag, consumer);
    labels.subscriptions += 1;
    if (!method.noWait) output.method(this.#channel, "basic.consume-ok", { consumerTag: tag });
    if (consumer.failure === undefined) consumer.source.wake();
    else this.#cancelled(consumer, consumer.failure);
  }

  /** Cancels a consumer. Its unacked messages stay with the channel. An unknown tag is not an error. */
  async cancel(tag: string): Promise<void> {
    const consumer = this.#consumers.get(tag);
    if (consumer === undefined) return;
    this.#remove(consumer);
    await consumer.source?.cancel();
  }

  async cancelAll(): Promise<void> {
    await Promise.all([...this.#consumers.keys()].map((tag) => this.cancel(tag)));
  }

  async get(queue: string, needsAck: boolean): Promise<void> {
    const { host, output } = this.#context;
    if (this.#deliveries.size >= unackedMax)
      throw preconditionFailed(`a channel may have ${unackedMax} messages that await their acks`);
    const found = this.#isStopped ? undefined : await host.get(queue, this.#timedOut);
    if (found === undefined || this.#isStopped) {
      found?.delivery.settle("return");
      // A stopped channel is about to close, and must not claim that the queue is empty.
      if (!this.#isStopped) output.method(this.#channel, "basic.get-empty", { reserved: "" });
      return;
    }
    const { message, delivery, left } = found;
    const properties = propertiesOfMessage(message, delivery.count - 1);
    const error = output.checkProperties(properties);
    if (error !== undefined) {
      delivery.settle("return");
      throw error;
    }
    output.method(this.#channel, "basic.get-ok", {
      deliveryTag: needsAck ? this.#deliveries.add(delivery, undefined) : this.#deliveries.accept(delivery),
      redelivered: delivery.isRedelivered,
      exchange: message.exchange,
      routingKey: message.routingKey,
      messages: left,
    });
    output.content(this.#channel, properties, message.body);
  }

  async #openSource(queue: string, consumer: ChannelConsumer, options: ConsumerOptions): Promise<Consumer> {
    const { host } = this.#context;
    const subscriber = this.#subscriberOf(consumer);
    if (queue !== replyQueueName) return host.consume(queue, subscriber, options);
    if (this.#replies !== undefined) throw preconditionFailed("reply consumer already set");
    if (consumer.needsAcks) throw preconditionFailed("reply consumer cannot acknowledge");
    const replies = await host.consumeReplies(subscriber);
    this.#replies = { consumer, address: replies.address };
    return replies.consumer;
  }

  #subscriberOf(consumer: ChannelConsumer): Subscriber {
    return {
      credit: () => {
        const credit = this.#creditOf(consumer);
        if (credit === 0) this.#starved.add(consumer);
        return credit;
      },
      blockedCredit: () => (this.#context.output.isBehind ? this.#windowOf(consumer) : 0),
      deliver: (message, delivery) => this.#deliver(consumer, message, delivery),
      cancelled: (error) => this.#cancelled(consumer, error),
      timedOut: this.#timedOut,
    };
  }

  readonly #timedOut = (error: ExchangeError): void => this.#fail(error, 0);

  #creditOf(consumer: ChannelConsumer): number {
    return this.#context.output.isBehind ? 0 : this.#windowOf(consumer);
  }

  #windowOf({ needsAcks, prefetch, unacked }: ChannelConsumer): number {
    if (this.#isStopped || !this.#isFlowing) return 0;
    if (!needsAcks) return creditMax;
    const { consumed, size } = this.#deliveries;
    const own = (this.#context.client.raisesPrefetch ? Math.max(prefetch, this.#consumerPrefetch) : prefetch) - unacked;
    return Math.max(0, Math.min(own, this.#channelPrefetch - consumed, unackedMax - size, creditMax));
  }

  #deliver(consumer: ChannelConsumer, message: Message, delivery: Delivery): void {
    const { output } = this.#context;
    const properties = propertiesOfMessage(message, delivery.count - 1, delivery.streamOffset);
    const error = output.checkProperties(properties);
    if (error !== undefined) {
      this.stop();
      delivery.settle("return");
      return this.#fail(error, methodId("basic.consume"));
    }
    const tag = consumer.needsAcks ? this.#deliveries.add(delivery, consumer) : this.#deliveries.accept(delivery);
    output.deliver(this.#channel, consumer.tag, tag, delivery.isRedelivered, message, properties);
  }

  #cancelled(consumer: ChannelConsumer, error: ExchangeError): void {
    consumer.failure = error;
    if (this.#consumers.get(consumer.tag) !== consumer) return;
    this.#remove(consumer);
    if (error.kind !== "not-found") this.#fail(error, methodId("basic.consume"));
    else if (this.#context.client.takesCancelNotices)
      this.#context.output.method(this.#channel, "basic.cancel", { consumerTag: consumer.tag, noWait: true });
  }

  #remove(consumer: ChannelConsumer): void {
    this.#consumers.delete(consumer.tag);
    this.#starved.delete(consumer);
    this.#context.labels.subscriptions -= 1;
    this.#context.account.release(endpointBytes);
    if (this.#replies?.consumer === consumer) this.#replies = undefined;
  }
}

function optionsOf({ exclusive, arguments: table }: Fields<"basic.consume">): ConsumerOptions {
  const priority = Number(table.find(([name]) => name === "x-priority")?.[1]);
  return { isExclusive: exclusive, priority: Number.isFinite(priority) ? priority : undefined, arguments: table };
}

// A link on which the client receives: follows its credit and drain requests, and passes on a queue's messages.

import type { AcknowledgeType } from "@varve/gateway";
import type { Consumer, Delivery, ExchangeError, Message, Subscriber } from "@varve/gateway-exchanges";
import { codes } from "../codec/descriptors.ts";
import { composite, symbols, typed } from "../codec/encoder.ts";
import type { Fields } from "../codec/fields.ts";
import { AmqpError, amqpErrorOf } from "../errors.ts";
import { isFrom } from "../mapping/original.ts";
import { toPayload } from "../mapping/outgoing.ts";
import { lookUp } from "../mapping/sections.ts";
import { ackTypeOf, type DeliveringLink } from "../outgoing-deliveries.ts";
import type { StopCause } from "../peer.ts";
import { type Attach, type Link, type LinkSession, pairedProperties, settleModes } from "./link.ts";
import { Source } from "./source.ts";

export class OutgoingLink implements Link, DeliveringLink, Subscriber {
  readonly handle: number;
  defaultAckType: AcknowledgeType = "release";
  readonly #session: LinkSession;
  readonly #messageBytesMax: number;
  /**
   * Whether to annotate every message with its exchange and routing key. RabbitMQ's client for Python fails on a
   * message without annotations.
   */
  readonly #addsRoute: boolean;
  #source: Source | undefined;
  /** The queue consumer that feeds the link. Undefined before the link is open, and after it has stopped. */
  #consumer: Consumer | undefined;
  #sendsSettled = false;
  #deliveryCount = 0;
  #credit = 0;
  /** Why the client awaits a `flow` frame: "drain" needs one once its credit is gone, and "echo" needs one at once. */
  #request: "drain" | "echo" | undefined;
  /** The running check of the queue for messages, on behalf of a drain request. A later `flow` replaces it. */
  #look: { wasBlocked: boolean } | undefined;

  constructor(session: LinkSession, { handle, messageBytesMax, isPaired, isManagement }: Attach) {
    this.#session = session;
    this.handle = handle;
    this.#messageBytesMax = messageBytesMax;
    this.#addsRoute = isPaired && !isManagement;
  }

  async open(attach: Attach): Promise<void> {
    const { peer } = this.#session;
    const { name, target, senderSettleMode, receiverSettleMode } = attach;
    const targetField = composite(codes.target, [target?.code === codes.target ? target.text(0) : null]);
    this.defaultAckType = ackTypeOf(attach.source?.composite(8)) ?? "release";
    const source = new Source(peer);
    this.#source = source;
    const { consumer, field } = await source.open(attach, this);
    this.#consumer = consumer;
    peer.labels.subscriptions += 1;
    this.#sendsSettled =
      senderSettleMode === settleModes.settled || (source.isBrowser && senderSettleMode === settleModes.mixed);
    this.#session.send(codes.attach, [
      name,
      this.handle,
      false,
      typed("ubyte", senderSettleMode),
      typed("ubyte", receiverSettleMode),
      field,
      targetField,
      null,
      null,
      0,
      null,
      symbols(attach.desiredCapabilities.includes("SHARED-SUBS") ? ["SHARED-SUBS"] : []),
      null,
      attach.isManagement ? pairedProperties : null,
    ]);
  }

  flow(flow: Fields): void {
    if (lookUp(flow.entries(10), "txn-id") !== null)
      return this.#fail(new AmqpError("amqp:not-implemented", "transactional acquisition is not supported"));
    const credit = flow.unsigned(6);
    const onTheirWay = Math.max(0, (this.#deliveryCount - (flow.unsigned(5) ?? 0)) | 0);
    if (credit !== undefined) this.#credit = Math.max(0, (credit >>> 0) - onTheirWay);
    this.#request = flow.flag(8) ? "drain" : flow.flag(9) ? "echo" : undefined;
    this.#look = undefined;
    this.resume();
  }

  resume(): void {
    const consumer = this.#consumer;
    if (consumer === undefined) return;
    consumer.wake();
    if (this.#request === undefined || this.#look !== undefined) return;
    if (this.#request === "echo" || this.#credit === 0) return this.#respond();
    if (this.credit() === 0) return;
    const look = { wasBlocked: false };
    this.#look = look;
    consumer.drain().then(
      () => {
        if (this.#look !== look) return;
        this.#look = undefined;
        // A look that the session's window or a slow socket cut short says nothing about the queue.
        if (look.wasBlocked || this.credit() === 0) this.resume();
        else this.#respond();
      },
      (error) => this.#fail(amqpErrorOf(error)),
    );
  }

  credit(): number {
    if (this.#credit === 0) return 0;
    const capacity = this.#session.outgoing.capacityFor(this);
    if (capacity === 0 && this.#look !== undefined) this.#look.wasBlocked = true;
    return Math.min(this.#credit, capacity);
  }

  blockedCredit(): number {
    return Math.min(this.#credit, this.#session.outgoing.blockedCapacity);
  }

  deliver(message: Message, delivery: Delivery): void {
    const { peer, outgoing } = this.#session;
    if (this.#source!.isNoLocal && isFrom(message, peer.origin)) return delivery.settle("accept");
    const payload = toPayload(message, delivery, this.#addsRoute);
    if (payload.length > this.#messageBytesMax) {
      delivery.settle("return");
      const description = `a message of ${payload.length} bytes exceeds the receiver's max-message-size`;
      return this.#fail(new AmqpError("amqp:link:message-size-exceeded", description));
    }
    this.#credit -= 1;
    this.#deliveryCount = (this.#deliveryCount + 1) >>> 0;
    try {
      outgoing.send(this, payload, this.#sendsSettled ? undefined : delivery);
      if (this.#sendsSettled) delivery.settle("accept");
    } catch (error) {
      delivery.settle("return");
      this.#fail(amqpErrorOf(error));
    }
  }

  cancelled(error: ExchangeError): void {
    const failure =
      error.kind === "not-found" ? new AmqpError("amqp:resource-deleted", error.message) : amqpErrorOf(error);
    // The detach must follow an attach that is still in progress.
    this.#session.peer.exclusive(() => this.#fail(failure));
  }

  async stop(cause: StopCause): Promise<AmqpError | undefined> {
    const { peer, outgoing } = this.#session;
    const consumer = this.#consumer;
    this.#consumer = undefined;
    this.#look = undefined;
    this.#credit = 0;
    if (consumer !== undefined) {
      peer.labels.subscriptions -= 1;
      const cancelled = consumer.cancel();
      outgoing.abandon(this, cause);
      await Promise.all([cancelled, peer.host.settled()]);
    }
    return this.#source?.close(cause);
  }

  /**
   * Sends the `flow` that the client awaits. It must follow the link's transfers, since the client takes it as
   * their end.
   */
  #respond(): void {
    if (this.#session.outgoing.isSending(this)) return;
    const isDrain = this.#request === "drain";
    this.#request = undefined;
    if (isDrain) {
      this.#deliveryCount = (this.#deliveryCount + this.#credit) >>> 0;
      this.#credit = 0;
    }
    this.#session.sendFlow([this.handle, this.#deliveryCount, this.#credit, null, isDrain]);
  }

  #fail(error: AmqpError): void {
    this.#session.failLink(this, error);
  }
}

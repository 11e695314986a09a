// A link on which the client sends: grants credit, joins the frames of a delivery, and reports its outcome.

import { codes } from "../codec/descriptors.ts";
import { composite, type Field, typed } from "../codec/encoder.ts";
import type { Fields } from "../codec/fields.ts";
import { rejected } from "../codec/frames.ts";
import { AmqpError, amqpErrorOf } from "../errors.ts";
import { publisherCredit } from "../limits.ts";
import { ManagementTarget } from "../management/target.ts";
import type { StopCause } from "../peer.ts";
import type { Transaction } from "../transactions.ts";
import { Coordinator } from "./coordinator.ts";
import { type Attach, type Link, type LinkSession, pairedProperties } from "./link.ts";
import { PublishTarget, type Target } from "./target.ts";

interface IncomingDelivery {
  readonly id: number;
  isSettled: boolean;
  transactionId: Uint8Array | undefined;
  /** The payload of the frames received so far, charged to the node's buffer memory. */
  buffer: Uint8Array;
  length: number;
  /** Why the delivery is rejected. Once this is set, its remaining frames are dropped. */
  failure: AmqpError | undefined;
}

const noBytes = new Uint8Array();
/** The specification's limit for a transaction id. */
const idBytesMax = 32;

export class IncomingLink implements Link {
  readonly handle: number;
  readonly #session: LinkSession;
  #target: Target | undefined;
  #deliveryCount: number;
  #credit = 0;
  /** The number of deliveries that have begun and have no outcome yet. */
  #pending = 0;
  #current: IncomingDelivery | undefined;
  /** Resolves once no delivery is pending. Set only while the link is stopping. */
  #emptied: PromiseWithResolvers<void> | undefined;

  constructor(session: LinkSession, { handle, initialDeliveryCount }: Attach) {
    this.#session = session;
    this.handle = handle;
    this.#deliveryCount = initialDeliveryCount;
  }

  async open({ name, source, target, senderSettleMode, isManagement }: Attach): Promise<void> {
    const { peer } = this.#session;
    const sourceField = composite(codes.source, [source?.text(0)]);
    if (isManagement) this.#target = new ManagementTarget(peer, name);
    else this.#target = target?.code === codes.coordinator ? new Coordinator(peer) : new PublishTarget(peer);
    this.#session.send(codes.attach, [
      name,
      this.handle,
      true,
      typed("ubyte", senderSettleMode),
      typed("ubyte", 0),
      sourceField,
      await this.#target.open(target),
      null,
      null,
      null,
      typed("ulong", peer.messageBytesMax),
      null,
      null,
      isManagement ? pairedProperties : null,
    ]);
    this.#grantCredit();
  }

  flow(flow: Fields): void {
    if (flow.flag(9)) this.#sendFlow();
  }

  /**
   * Handles a `transfer` frame from the client.
   * @throws {AmqpError} if the frame is invalid.
   */
  transfer(transfer: Fields, payload: Uint8Array): void {
    const delivery = this.#current ?? this.#begin(transfer);
    if (delivery === undefined) return;
    if ((transfer.unsigned(1) ?? delivery.id) !== delivery.id)
      return this.#fail(new AmqpError("amqp:illegal-state", "a delivery began before the previous one was complete"));
    if (transfer.flag(9)) return this.#dropCurrent();
    delivery.isSettled ||= transfer.flag(4);
    const state = transfer.composite(7);
    if (state?.code === codes.transactionalState)
      delivery.transactionId = (state.binary(0) ?? noBytes).slice(0, idBytesMax);
    const { messageBytesMax } = this.#session.peer;
    if (delivery.length + payload.length > messageBytesMax) {
      const error = new AmqpError("amqp:link:message-size-exceeded", `a message exceeds ${messageBytesMax} bytes`);
      return this.#fail(error);
    }
    const hasMore = transfer.flag(5);
    const isWhole = !hasMore && delivery.length === 0;
    if (!isWhole) this.#append(delivery, payload);
    if (hasMore) return;
    this.#current = undefined;
    this.#session.peer.buffers.release(delivery.buffer.length);
    this.#complete(delivery, isWhole ? payload : delivery.buffer.subarray(0, delivery.length));
  }

  async stop(cause: StopCause): Promise<undefined> {
    this.#emptied = Promise.withResolvers();
    // A transaction must not commit without a message that its client has sent.
    const lost = new AmqpError("amqp:illegal-state", "a link ended in the middle of a message");
    this.#session.peer.transactions.find(this.#current?.transactionId)?.fail(lost);
    this.#dropCurrent();
    if (this.#pending > 0) await this.#emptied.promise;
    await this.#target?.close(cause);
  }

  #begin(transfer: Fields): IncomingDelivery | undefined {
    const id = transfer.uint(1);
    const isStandard = (transfer.unsigned(3) ?? 0) === 0;
    if (this.#credit === 0) {
      this.#fail(new AmqpError("amqp:link:transfer-limit-exceeded", "a message was sent without link credit"));
      return undefined;
    }
    this.#credit -= 1;
    this.#pending += 1;
    this.#deliveryCount = (this.#deliveryCount + 1) >>> 0;
    const failure = isStandard ? undefined : new AmqpError("amqp:not-implemented", "message-format must be 0");
    this.#current = { id, isSettled: false, transactionId: undefined, buffer: noBytes, length: 0, failure };
    return this.#current;
  }

  #append(delivery: IncomingDelivery, payload: Uint8Array): void {
    const { buffers, messageBytesMax } = this.#session.peer;
    const { buffer, length } = delivery;
    delivery.length += payload.length;
    if (delivery.failure !== undefined) return;
    if (delivery.length > buffer.length) {
      const capacity = Math.min(2 * delivery.length, messageBytesMax);
      try {
        buffers.take(capacity - buffer.length);
      } catch (error) {
        buffers.release(buffer.length);
        delivery.buffer = noBytes;
        delivery.failure = amqpErrorOf(error);
        return;
      }
      delivery.buffer = new Uint8Array(capacity);
      delivery.buffer.set(buffer.subarray(0, length));
    }
    delivery.buffer.set(payload, length);
  }

  #complete({ id, isSettled, transactionId, failure }: IncomingDelivery, payload: Uint8Array): void {
    let transaction: Transaction | undefined;
    const report = (outcome: Field | AmqpError): void => {
      const isFailure = outcome instanceof AmqpError;
      if (isFailure) transaction?.fail(outcome);
      if (!isSettled) {
        const field = isFailure ? rejected(outcome) : outcome;
        this.#session.settle(id, transaction ? composite(codes.transactionalState, [transaction.id, field]) : field);
      } else if (isFailure) this.#fail(outcome);
      this.#finishOne();
    };
    try {
      if (transactionId !== undefined) transaction = this.#session.peer.transactions.get(transactionId);
      if (failure !== undefined) throw failure;
      this.#target!.receive(payload, transaction, report);
    } catch (error) {
      report(amqpErrorOf(error));
    }
  }

  #dropCurrent(): void {
    if (this.#current === undefined) return;
    this.#session.peer.buffers.release(this.#current.buffer.length);
    this.#current = undefined;
    this.#finishOne();
  }

  #finishOne(): void {
    this.#pending -= 1;
    if (this.#emptied === undefined) this.#grantCredit();
    else if (this.#pending === 0) this.#emptied.resolve();
  }

  #grantCredit(): void {
    if (this.#credit + this.#pending > publisherCredit / 2) return;
    this.#credit = publisherCredit - this.#pending;
    this.#sendFlow();
  }

  #sendFlow(): void {
    this.#session.sendFlow([this.handle, this.#deliveryCount, this.#credit]);
  }

  #fail(error: AmqpError): void {
    this.#session.failLink(this, error);
  }
}

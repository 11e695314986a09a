// One session (AMQP 1.0, 2.5): its links and their lifetime, and the outcomes of incoming deliveries.
// The node uses the client's channel and handle numbers as its own.

import { endpointBytes } from "../limits.ts";
import { codes } from "./codec/descriptors.ts";
import { type Field, typed } from "./codec/encoder.ts";
import type { Fields } from "./codec/fields.ts";
import { accepted, encodeFrame, errorField, type Frame } from "./codec/frames.ts";
import { AmqpError, amqpErrorOf } from "./errors.ts";
import { linksMax } from "./limits.ts";
import { IncomingLink } from "./links/incoming-link.ts";
import { type Attach, type Link, type LinkSession, readAttach } from "./links/link.ts";
import { OutgoingLink } from "./links/outgoing-link.ts";
import { compiledFilterBytes } from "./links/source.ts";
import { OutgoingDeliveries } from "./outgoing-deliveries.ts";
import type { Peer, StopCause } from "./peer.ts";

/**
 * The size of the session windows, which is practically unlimited: link credit and the connection's backpressure
 * limit the input instead. Each `flow` renews the windows.
 */
const windowFrames = 0x7fff_ffff;

interface Slot {
  readonly link: Link;
  readonly bytes: number;
  /**
   * Resolves once the link has stopped. Set once either side has begun to detach. The handle stays in use until
   * the client's `detach`.
   */
  stopped: Promise<void> | undefined;
}

export class Session implements LinkSession {
  readonly peer: Peer;
  readonly outgoing: OutgoingDeliveries;
  readonly #channel: number;
  readonly #slots = new Map<number, Slot>();
  #nextIncomingId: number;
  /**
   * The first of the consecutive delivery ids that this node has accepted and has not yet reported in a
   * `disposition` frame.
   */
  #acceptedFirst = 0;
  #acceptedCount = 0;
  #stopped: Promise<unknown> | undefined;
  #hasSentEnd = false;

  /** Responds to the client's begin. @throws {AmqpError} */
  constructor(peer: Peer, channel: number, begin: Fields) {
    if (begin.any(0) !== null) throw new AmqpError("amqp:illegal-state", "begin responds to no session of the node");
    this.peer = peer;
    this.#channel = channel;
    this.#nextIncomingId = begin.uint(1);
    this.outgoing = new OutgoingDeliveries(peer, channel, begin.uint(2), (fields) =>
      this.send(codes.disposition, fields),
    );
    peer.account.take(endpointBytes);
    this.send(codes.begin, [typed("ushort", channel), 0, windowFrames, windowFrames, linksMax - 1]);
  }

  /**
   * Handles one frame of this session.
   * @throws {AmqpError} if the connection must close.
   */
  handle({ performative, payload, size }: Frame): void {
    if (this.#stopped !== undefined) return;
    switch (performative.code) {
      case codes.transfer:
        return this.#transfer(performative, payload);
      case codes.disposition:
        // The node settles incoming deliveries first, so a sender's disposition changes nothing.
        if (!performative.flag(0) || this.outgoing.dispose(performative)) return;
        return this.#fail(new AmqpError("amqp:transaction:unknown-id", "a disposition names no open transaction"));
      case codes.flow:
        return this.#flow(performative);
      case codes.attach:
        return this.#attach(readAttach(performative), size);
      case codes.detach:
        return this.#detach(performative.uint(0), performative.flag(1));
      default:
        throw new AmqpError("amqp:illegal-state", `the frame 0x${performative.code.toString(16)} is not expected here`);
    }
  }

  send(code: number, fields: Field[]): void {
    this.#flushAccepted();
    if (!this.#hasSentEnd) this.peer.send(encodeFrame(this.#channel, code, fields));
  }

  sendFlow(linkFields: readonly Field[] = []): void {
    this.send(codes.flow, [this.#nextIncomingId, windowFrames, this.outgoing.nextId, windowFrames, ...linkFields]);
  }

  settle(deliveryId: number, state: Field): void {
    if (state !== accepted) return this.send(codes.disposition, [true, deliveryId, null, true, state]);
    if (deliveryId !== this.#acceptedFirst + this.#acceptedCount) this.#flushAccepted();
    if (this.#acceptedCount++ > 0) return;
    this.#acceptedFirst = deliveryId;
    // The results of one batch arrive in one run of callbacks.
    void Promise.resolve().then(() => this.#flushAccepted());
  }

  failLink(link: Link, error: AmqpError): void {
    const slot = this.#slots.get(link.handle);
    if (slot?.link === link) void this.#stopLink(slot, "detached", error);
  }

  /** Stops the session's links, and sends the `end` frame unless it has been sent. */
  async end(error?: AmqpError): Promise<void> {
    await this.stop(error === undefined ? "detached" : "failed");
    if (this.#hasSentEnd) return;
    this.send(codes.end, [errorField(error)]);
    this.#hasSentEnd = true;
  }

  /** Resolves once every link has stopped. Idempotent. */
  async stop(cause: StopCause): Promise<void> {
    if (this.#stopped === undefined) {
      this.outgoing.abandon(undefined, cause);
      const slots = [...this.#slots.values()];
      this.#slots.clear();
      this.peer.account.release(slots.reduce((sum, { bytes }) => sum + bytes, endpointBytes));
      this.#stopped = Promise.all(slots.map(({ link, stopped }) => stopped ?? link.stop(cause)));
    }
    await this.#stopped;
    this.#flushAccepted();
  }

  #transfer(transfer: Fields, payload: Uint8Array): void {
    this.#nextIncomingId = (this.#nextIncomingId + 1) >>> 0;
    const slot = this.#slotOf(transfer.uint(0));
    if (slot === undefined || slot.stopped !== undefined) return;
    if (slot.link instanceof IncomingLink) slot.link.transfer(transfer, payload);
    else this.failLink(slot.link, new AmqpError("amqp:not-allowed", "a receiver cannot send a transfer"));
  }

  #flow(flow: Fields): void {
    this.outgoing.updateWindow(flow.unsigned(0) ?? 0, flow.uint(1));
    const handle = flow.unsigned(4);
    if (handle === undefined) return flow.flag(9) ? this.sendFlow() : undefined;
    const slot = this.#slotOf(handle);
    if (slot !== undefined && slot.stopped === undefined) slot.link.flow(flow);
  }

  #attach(attach: Attach, frameBytes: number): void {
    const { peer } = this;
    const { handle } = attach;
    if (handle >= linksMax) throw new AmqpError("amqp:connection:framing-error", `handle ${handle} exceeds handle-max`);
    if (this.#slots.has(handle)) throw new AmqpError("amqp:session:handle-in-use", `handle ${handle} is in use`);
    for (const name of attach.ignoredProperties) peer.warnIgnored("link property", name);
    const link = attach.isReceiver ? new OutgoingLink(this, attach) : new IncomingLink(this, attach);
    const slot: Slot = {
      link,
      bytes: endpointBytes + 4 * frameBytes + compiledFilterBytes(attach),
      stopped: undefined,
    };
    // A rejected link keeps its handle too, so only the end of the connection can bound these.
    peer.account.take(slot.bytes);
    this.#slots.set(handle, slot);
    peer.exclusive(async () => {
      try {
        await link.open(attach);
      } catch (thrown) {
        const error = amqpErrorOf(thrown);
        // A null terminus tells the client that a detach with the cause follows (2.6.3).
        const deliveryCount = attach.isReceiver ? 0 : null;
        const nulls = Array<Field>(6).fill(null);
        this.send(codes.attach, [attach.name, handle, !attach.isReceiver, ...nulls, deliveryCount]);
        await this.#stopLink(slot, "detached", error);
      }
    });
  }

  #detach(handle: number, isClosed: boolean): void {
    const slot = this.#slotOf(handle);
    if (slot === undefined) return;
    this.peer.exclusive(async () => {
      await this.#stopLink(slot, isClosed ? "link-closed" : "detached");
      if (this.#slots.delete(handle)) this.peer.account.release(slot.bytes);
    });
  }

  #stopLink(slot: Slot, cause: StopCause, error?: AmqpError): Promise<void> {
    slot.stopped ??= slot.link.stop(cause).then((failure) => {
      const isClosed = cause === "link-closed" || error !== undefined;
      this.send(codes.detach, [slot.link.handle, isClosed, errorField(error ?? failure)]);
    });
    return slot.stopped;
  }

  /** Looks up a link by its handle, and ends the session if the handle is unknown. */
  #slotOf(handle: number): Slot | undefined {
    const slot = this.#slots.get(handle);
    if (slot === undefined) this.#fail(new AmqpError("amqp:session:unattached-handle", `handle ${handle} has no link`));
    return slot;
  }

  #fail(error: AmqpError): void {
    this.peer.exclusive(() => this.end(error));
  }

  #flushAccepted(): void {
    const count = this.#acceptedCount;
    if (count === 0) return;
    this.#acceptedCount = 0;
    const first = this.#acceptedFirst;
    this.send(codes.disposition, [true, first, count > 1 ? first + count - 1 : null, true, accepted]);
  }
}

// A session's deliveries to the client: splits them into frames within its window, and applies their outcomes.

import type { AcknowledgeType } from "@varve/gateway";
import type { Delivery } from "@varve/gateway-exchanges";
import { codes } from "./codec/descriptors.ts";
import { composite, type Field, writeUint32 } from "./codec/encoder.ts";
import type { Fields } from "./codec/fields.ts";
import { accepted, encodeFrame, released } from "./codec/frames.ts";
import { unsettledMax } from "./limits.ts";
import type { Peer, StopCause } from "./peer.ts";

export interface DeliveringLink {
  readonly handle: number;
  /** The ack type for a delivery that the client settles without an outcome. */
  readonly defaultAckType: AcknowledgeType;
  /** Called when the session can send again, after `capacityFor` or `isSending` made the link wait. */
  resume(): void;
}

interface Unsettled {
  readonly link: DeliveringLink;
  readonly delivery: Delivery;
}

interface PartialDelivery {
  readonly link: DeliveringLink;
  readonly id: number;
  readonly isSettled: boolean;
  rest: Uint8Array;
  /** The buffer memory that is reserved while the rest of the delivery waits to be sent. */
  heldBytes: number;
}

/** The size of a frame header plus the largest `transfer` performative that the node writes. */
const transferBytesMax = 64;
const states: Readonly<Record<AcknowledgeType, Field>> = {
  accept: accepted,
  return: released,
  release: composite(codes.modified, [true]),
  reject: composite(codes.rejected, []),
};

/**
 * Maps a delivery state to an ack type.
 * @returns undefined unless the state is an outcome.
 */
export function ackTypeOf(state: Fields | undefined): AcknowledgeType | undefined {
  switch (state?.code) {
    case codes.accepted:
      return "accept";
    case codes.released:
      return "return";
    case codes.rejected:
      return "reject";
    case codes.modified:
      // A queue cannot keep a message from one consumer, so undeliverable-here rejects it, as on RabbitMQ.
      return state.flag(1) ? "reject" : state.flag(0) ? "release" : "return";
    default:
      return undefined;
  }
}

export class OutgoingDeliveries {
  /** The session's next-outgoing-id, which counts frames. */
  nextId = 0;
  readonly #peer: Peer;
  readonly #channel: number;
  readonly #sendDisposition: (fields: Field[]) => void;
  readonly #unsettled = new Map<number, Unsettled>();
  readonly #waiting = new Set<DeliveringLink>();
  #nextDeliveryId = 0;
  /** How many more transfer frames the client's incoming window allows. */
  #window: number;
  /** A delivery of which only some frames are sent. No other delivery starts before it is complete. */
  #partial: PartialDelivery | undefined;

  constructor(peer: Peer, channel: number, window: number, sendDisposition: (fields: Field[]) => void) {
    this.#peer = peer;
    this.#channel = channel;
    this.#window = window;
    this.#sendDisposition = sendDisposition;
  }

  /** How many deliveries may start now. If the result is 0, the link's `resume` is called later. */
  capacityFor(link: DeliveringLink): number {
    const capacity = this.#capacity;
    if (capacity === 0) this.#waiting.add(link);
    return capacity;
  }

  /** How many deliveries could start if the socket were not full. 0 while the socket is writable. */
  get blockedCapacity(): number {
    return this.#peer.isWritable() ? 0 : Math.min(this.#window, unsettledMax - this.#unsettled.size);
  }

  /** Whether frames of the link are still to be sent. If so, the link's `resume` is called later. */
  isSending(link: DeliveringLink): boolean {
    if (this.#partial?.link !== link) return false;
    this.#waiting.add(link);
    return true;
  }

  /**
   * Sends a message on a link. `capacityFor` must allow it.
   * @param delivery undefined to send the message settled.
   * @throws {PoolError} if some frames must wait and there is no memory for them. The link must then stop.
   */
  send(link: DeliveringLink, payload: Uint8Array, delivery: Delivery | undefined): void {
    const id = this.#nextDeliveryId;
    this.#nextDeliveryId = (id + 1) >>> 0;
    if (delivery !== undefined) this.#unsettled.set(id, { link, delivery });
    this.#partial = { link, id, isSettled: delivery === undefined, rest: payload, heldBytes: 0 };
    this.#sendFrames();
    if (this.#partial === undefined) return;
    this.#peer.buffers.take(payload.length);
    this.#partial.heldBytes = payload.length;
  }

  updateWindow(nextIncomingId: number, incomingWindow: number): void {
    this.#window = Math.max(0, incomingWindow - Math.max(0, (this.nextId - nextIncomingId) | 0));
    this.resume();
  }

  resume(): void {
    this.#sendFrames();
    if (this.#waiting.size === 0 || this.#partial !== undefined) return;
    const links = [...this.#waiting];
    this.#waiting.clear();
    for (const link of links) link.resume();
  }

  /** Applies a receiver's disposition. @returns false if it names an unknown transaction. */
  dispose(disposition: Fields): boolean {
    const isSettled = disposition.flag(3);
    const state = disposition.composite(4);
    const isTransactional = state?.code === codes.transactionalState;
    const transaction = isTransactional ? this.#peer.transactions.find(state.binary(0)) : undefined;
    const given = isTransactional ? state.composite(1) : state;
    const outcome = ackTypeOf(given);
    if (given?.code === codes.modified && given.any(2) !== null)
      this.#peer.warnIgnored("field of modified", "message-annotations");
    if (outcome === undefined && !isSettled) return true;
    const ids = this.#unsettledIds(disposition.uint(1), disposition.unsigned(2));
    if (isTransactional && transaction === undefined) return ids.length === 0;
    const wasFull = this.#unsettled.size >= unsettledMax;
    for (const id of ids) {
      const { link, delivery } = this.#unsettled.get(id)!;
      this.#unsettled.delete(id);
      const ackType = outcome ?? link.defaultAckType;
      const confirm = isSettled
        ? undefined
        : (applied: AcknowledgeType) => this.#sendDisposition([false, id, null, true, states[applied]]);
      if (transaction !== undefined) transaction.retire({ delivery, ackType, confirm });
      else delivery.settle(ackType, confirm && ((failure) => confirm(failure === undefined ? ackType : "release")));
    }
    if (wasFull) this.resume();
    return true;
  }

  /**
   * Requeues the unsettled deliveries of a link, or of all links. A client that closes cleanly has reported the
   * messages that it tried, so the rest were only prefetched and do not count as failed deliveries.
   */
  abandon(link: DeliveringLink | undefined, cause: StopCause): void {
    const ackType = cause === "lost" || cause === "failed" ? "abandon" : "return";
    for (const [id, unsettled] of this.#unsettled) {
      if (link !== undefined && unsettled.link !== link) continue;
      this.#unsettled.delete(id);
      unsettled.delivery.settle(ackType);
    }
    if (link === undefined || this.#partial?.link === link) this.#endPartial();
    if (link === undefined) this.#waiting.clear();
    else this.#waiting.delete(link);
    this.resume();
  }

  get #capacity(): number {
    if (this.#partial !== undefined || !this.#peer.isWritable() || this.#peer.isDraining()) return 0;
    return Math.min(this.#window, unsettledMax - this.#unsettled.size);
  }

  /** Lists the unsettled delivery ids in a range, which may wrap around and be far longer than the deliveries in it. */
  #unsettledIds(first: number, last: number = first): number[] {
    const span = (last - first) >>> 0;
    if (span > this.#unsettled.size) return [...this.#unsettled.keys()].filter((id) => (id - first) >>> 0 <= span);
    const ids = [];
    for (let step = 0; step <= span; step++)
      if (this.#unsettled.has((first + step) >>> 0)) ids.push((first + step) >>> 0);
    return ids;
  }

  #sendFrames(): void {
    const peer = this.#peer;
    const chunkBytes = peer.frameBytesMax - transferBytesMax;
    while (this.#partial !== undefined && this.#window > 0 && peer.isWritable()) {
      const { link, id, isSettled, rest } = this.#partial;
      const hasMore = rest.length > chunkBytes;
      const chunk = hasMore ? rest.subarray(0, chunkBytes) : rest;
      const tag = new Uint8Array(4);
      writeUint32(tag, 0, id);
      peer.send(
        encodeFrame(this.#channel, codes.transfer, [link.handle, id, tag, 0, isSettled, hasMore], chunk.length),
      );
      peer.send(chunk);
      this.#window -= 1;
      this.nextId = (this.nextId + 1) >>> 0;
      if (hasMore) this.#partial.rest = rest.subarray(chunkBytes);
      else this.#endPartial();
    }
  }

  #endPartial(): void {
    if (this.#partial?.heldBytes) this.#peer.buffers.release(this.#partial.heldBytes);
    this.#partial = undefined;
  }
}

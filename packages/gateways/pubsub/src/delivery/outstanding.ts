// The messages that one stream has sent and its client has not settled, against the client's limits.

import { decodeNamedReceipt } from "@varve/gateway";
import type { Clock } from "@varve/runtime";
import { outstandingMessagesMax } from "../limits.ts";
import type { Delivery } from "./receiver.ts";

interface Lease {
  readonly deliveryCount: number;
  readonly bytes: number;
  /** The monotonic time at which the message's ack deadline passes. */
  untilMs: number;
}

export class Outstanding {
  readonly #clock: Clock;
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  /**
   * The stream's unacknowledged messages, by partition and offset, which is much faster than by receipt. A later
   * delivery replaces an earlier one.
   */
  readonly #leases = new Map<number, Map<number, Lease>>();
  #messages = 0;
  #bytes = 0;
  #nextExpiryMs = Number.POSITIVE_INFINITY;

  /** Creates the flow control of one stream. A limit of 0 or less means none. */
  constructor(clock: Clock, messagesMax: number, bytesMax: number) {
    this.#clock = clock;
    this.#messagesMax = messagesMax > 0 ? Math.min(messagesMax, outstandingMessagesMax) : outstandingMessagesMax;
    this.#bytesMax = bytesMax > 0 ? bytesMax : Number.POSITIVE_INFINITY;
  }

  /** How many more messages the stream may get. 0 if its limit on messages or bytes is reached. */
  get freeMessages(): number {
    return this.freeBytes > 0 ? this.#messagesMax - this.#messages : 0;
  }

  /** How many more bytes the stream may get. The last message may exceed it. */
  get freeBytes(): number {
    return this.#bytesMax - this.#bytes;
  }

  /** A lower bound for the monotonic time at which the next outstanding message's ack deadline passes. */
  get nextExpiryMs(): number {
    return this.#nextExpiryMs;
  }

  add(deliveries: readonly Delivery[], lockMs: number): void {
    const untilMs = this.#clock.monotonicMs() + lockMs;
    for (const { partition, offset, deliveryCount, bytes } of deliveries) {
      if (!this.#leases.has(partition)) this.#leases.set(partition, new Map());
      const leases = this.#leases.get(partition)!;
      const earlier = leases.get(offset);
      if (earlier !== undefined) this.#remove(leases, offset, earlier);
      leases.set(offset, { deliveryCount, bytes, untilMs });
      this.#messages += 1;
      this.#bytes += bytes;
    }
    this.#nextExpiryMs = Math.min(this.#nextExpiryMs, untilMs);
  }

  /**
   * Changes the ack deadlines of outstanding messages, or stops counting them as outstanding.
   * @param lockMs the new deadline, from now. 0 for an ack or a nack.
   */
  update(receipts: readonly string[], lockMs: number): void {
    const untilMs = this.#clock.monotonicMs() + lockMs;
    for (const text of receipts) {
      const receipt = decodeNamedReceipt(text);
      const leases = receipt && this.#leases.get(receipt.partition);
      const lease = leases?.get(receipt!.offset);
      if (lease === undefined || lease.deliveryCount !== receipt!.deliveryCount) continue;
      if (lockMs === 0) this.#remove(leases!, receipt!.offset, lease);
      else lease.untilMs = untilMs;
    }
    if (lockMs > 0) this.#nextExpiryMs = Math.min(this.#nextExpiryMs, untilMs);
  }

  /** Stops counting the messages whose ack deadlines have passed as outstanding. It checks at most once a second. */
  expire(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextExpiryMs) return;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const leases of this.#leases.values()) {
      for (const [offset, lease] of leases) {
        if (lease.untilMs <= nowMs) this.#remove(leases, offset, lease);
        else nextMs = Math.min(nextMs, lease.untilMs);
      }
    }
    this.#nextExpiryMs = Math.max(nextMs, nowMs + 1_000);
  }

  #remove(leases: Map<number, Lease>, offset: number, { bytes }: Lease): void {
    leases.delete(offset);
    this.#messages -= 1;
    this.#bytes -= bytes;
  }
}

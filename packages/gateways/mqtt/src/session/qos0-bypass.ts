// Delivers QoS 0 messages while a session's reader waits for acks, so that a worker that holds a job still hears
// its cancellation. A second reader runs ahead, and whichever of the two reaches a record first sends it.

import { type BusCursor, type BusMessage, type BusReader, consumedBytes, type RecordPosition } from "@varve/gateway";
import type { Timer } from "@varve/runtime";
import { deliverableOf } from "../mapping/index.ts";
import type { SessionHost } from "./host.ts";
import { copiesOf, isBefore, latestOf } from "./matching.ts";
import type { Outbound } from "./outbound.ts";
import { noCursor, type Subscription } from "./subscription.ts";

export interface BypassOwner {
  readonly reader: BusReader<Subscription>;
  /**
   * The subscriptions whose QoS 0 messages may pass a stalled QoS 1 or 2 backlog. Empty while retained messages
   * must go first.
   */
  bypassable(): readonly Subscription[];
}

/**
 * The period after which a client that has taken fewer than `stallMessages` messages counts as stalled. It then
 * gets a second log reader, so that its QoS 0 messages can pass its QoS 1 and 2 backlog.
 */
const stallMs = 100;
const stallMessages = 32;

export class Qos0Bypass {
  readonly #host: SessionHost;
  readonly #outbound: Outbound;
  readonly #owner: BypassOwner;
  #ahead: BusReader<Subscription> | undefined;
  /** The position before which no record is left to send at QoS 0. */
  #floor = noCursor;
  #timer: Timer | undefined;
  #progress = 0;

  constructor(host: SessionHost, outbound: Outbound, owner: BypassOwner) {
    this.#host = host;
    this.#outbound = outbound;
    this.#owner = owner;
  }

  /** Sets the position before which no message is sent at QoS 0. */
  startAt(cursor: BusCursor): void {
    this.#floor = cursor;
  }

  /**
   * Whether a record is behind the point up to which QoS 0 messages were sent ahead or skipped, so that the
   * session's main reader must not send it at QoS 0.
   */
  hasPassed(position: RecordPosition): boolean {
    return isBefore(position, this.#floor) || (this.#ahead !== undefined && isBefore(position, this.#ahead.cursor()));
  }

  /**
   * Starts or stops the second reader for QoS 0 messages. Call it after a message was sent, and when the client's
   * capacity or subscriptions have changed.
   */
  update(): void {
    this.#progress += 1;
    const hasCredit = this.#outbound.credit > 0;
    if (this.#ahead !== undefined) {
      if (hasCredit && this.#owner.reader.lag() === 0) this.close();
      else if (this.#outbound.isWritable) this.#ahead.resume();
    } else if (!hasCredit && this.#timer === undefined) {
      this.#progress = 0;
      this.#timer = this.#host.node.gateway.ports.clock.setTimer(stallMs, () => this.#check());
    }
  }

  /**
   * Stops the second reader for QoS 0 messages. Call it before the subscriptions change. A later `update` may
   * start it again.
   */
  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#ahead === undefined) return;
    this.#floor = latestOf(this.#floor, this.#ahead.cursor());
    this.#ahead.close();
    this.#ahead = undefined;
  }

  #check(): void {
    this.#timer = undefined;
    if (this.#outbound.credit > 0 || !this.#outbound.isWritable) return;
    if (this.#progress >= stallMessages) return this.update();
    const subscriptions = this.#owner.bypassable();
    if (subscriptions.length === 0) return;
    const { node, caller } = this.#host;
    const { session } = caller;
    // The reader would also charge the messages that it leaves to the other one.
    const quotasOf = (clientId: string) => {
      const { produceQuota, fetchQuota } = session.quotasOf(clientId);
      const delayMs = () => fetchQuota.delayMs();
      return { produceQuota, fetchQuota: { bytesPerSecond: fetchQuota.bytesPerSecond, delayMs, charge() {} } };
    };
    const uncharged = {
      principal: session.principal,
      get permissions() {
        return session.permissions;
      },
      quotasOf,
    };
    const ahead = node.gateway.bus.open<Subscription>(
      { ...caller, session: uncharged },
      { isStandIn: true, deliver: (message, matches) => this.#deliver(message, matches) },
      { from: latestOf(this.#floor, this.#owner.reader.cursor()) },
    );
    for (const subscription of subscriptions) ahead.add(subscription.filter, subscription, subscription.start);
    this.#ahead = ahead;
  }

  #deliver(message: BusMessage, matches: readonly Subscription[]): boolean {
    const { node, caller } = this.#host;
    const { position } = message;
    const deliverable = message.encoded(deliverableOf);
    if (deliverable === null || isBefore(position, this.#owner.reader.cursor())) return true;
    for (const options of copiesOf(deliverable.message, position, matches, caller.clientId, node.copiesPerIdentifier)) {
      if (options.qos > 0) continue;
      this.#outbound.send(deliverable, options, undefined);
      caller.session.quotasOf(caller.clientId).fetchQuota.charge(consumedBytes(message.record));
    }
    return this.#outbound.isWritable;
  }
}

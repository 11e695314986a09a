// The order in which a session's messages reach its client: those that the last connection left, the log up to
// a SUBSCRIBE, the retained messages for that SUBSCRIBE, and then the rest of the log.

import type { BusCursor, BusMessage, BusReader, BusSubscriber, RecordPosition } from "@varve/gateway";
import { sleep, untilAborted } from "@varve/runtime";
import { deliverableOf } from "../mapping/index.ts";
import type { SessionHost } from "./host.ts";
import { deletedCause } from "./lost-messages.ts";
import { combine, copiesOf, hasReached } from "./matching.ts";
import type { Outbound } from "./outbound.ts";
import { Qos0Bypass } from "./qos0-bypass.ts";
import { arrivesLive, findAgain } from "./redelivery.ts";
import type { Subscription } from "./subscription.ts";

export interface OrderOwner {
  /**
   * The subscriptions for which the session reads the log: the current ones, and removed ones that still have a
   * backlog.
   */
  followed(): readonly Subscription[];
  /**
   * Whether the session would miss a message if the record at this position were lost and matched one of its
   * subscriptions.
   */
  awaits(position: RecordPosition): boolean;
  /** Resumes deliveries from shared subscriptions, as far as the client can take messages. */
  resumeShared(): void;
}

const pollMsMax = 50;

export class DeliveryOrder implements BusSubscriber<Subscription> {
  readonly reader: BusReader<Subscription>;
  readonly bypass: Qos0Bypass;
  /**
   * The version of the latest write of retained messages when this connection began. Set only if the session's
   * previous connection left retained messages to send.
   */
  resumedVersion = 0;
  readonly #host: SessionHost;
  readonly #outbound: Outbound;
  readonly #owner: OrderOwner;
  /** Whether deliveries wait for a CONNACK or SUBACK to be sent. */
  #isWaiting = true;
  /**
   * What the client gets now: redeliveries and retained messages ("sending"), the log's backlog that precedes
   * retained messages ("catching-up"), or the log ("live").
   */
  #phase: "sending" | "catching-up" | "live" = "live";
  #onCapacity: (() => void) | undefined;

  constructor(host: SessionHost, outbound: Outbound, owner: OrderOwner, from: BusCursor | undefined) {
    this.#host = host;
    this.#outbound = outbound;
    this.#owner = owner;
    this.reader = host.node.gateway.bus.open(host.caller, this, { from });
    this.reader.pause();
    this.bypass = new Qos0Bypass(host, outbound, {
      reader: this.reader,
      bypassable: () => {
        const followed = this.#isWaiting ? [] : owner.followed();
        return followed.every(({ retained }) => retained === "sent") ? followed : [];
      },
    });
  }

  /** Whether messages from the log may be sent. */
  get isLive(): boolean {
    return !this.#isWaiting && this.#phase !== "sending";
  }

  /** Stops deliveries until `begin`. */
  pause(): void {
    this.#isWaiting = true;
    this.reader.pause();
    this.bypass.close();
  }

  /** Starts or resumes deliveries. Call it after CONNACK and after each SUBACK. */
  begin(): void {
    this.#isWaiting = false;
    if (this.#phase === "live" && (this.#outbound.unsent().length > 0 || this.#dueRetained().length > 0)) {
      this.#phase = "sending";
      this.#host.run((signal) => this.#sendBacklog(signal));
    } else if (this.#phase === "catching-up") {
      this.#stopReader();
    }
    this.resume();
  }

  /** Continues deliveries, since the client may have capacity again. */
  resume(): void {
    if (this.#isWaiting) return;
    this.#outbound.sendWaiting();
    this.#onCapacity?.();
    if (this.#phase !== "sending") {
      // The groups go first, or a busy subscription would leave them no credit.
      this.#owner.resumeShared();
      if (this.#outbound.credit > 0) this.reader.resume();
    }
    this.bypass.update();
  }

  /** Notes that a message was sent, and pauses reading the log if the client can take no more. */
  sent(): void {
    if (this.#outbound.credit === 0) this.reader.pause();
    this.bypass.update();
  }

  deliver(message: BusMessage, matches: readonly Subscription[]): boolean {
    const { node, caller } = this.#host;
    const deliverable = message.encoded(deliverableOf);
    if (deliverable === null) {
      node.skipped.add(1, { reason: "not-a-topic" });
      return true;
    }
    const { position } = message;
    for (const options of copiesOf(deliverable.message, position, matches, caller.clientId, node.copiesPerIdentifier)) {
      if (options.qos > 0) this.#outbound.sendCopy(deliverable, options, position);
      else if (!this.bypass.hasPassed(position)) this.#outbound.send(deliverable, options, undefined);
    }
    this.bypass.update();
    return this.#outbound.credit > 0;
  }

  skipped(from: RecordPosition, to: number): void {
    if (this.#owner.awaits({ ...from, offset: to - 1 }) || this.#owner.awaits(from))
      this.#host.lose(deletedCause(from.topic, from.partition, from.offset));
  }

  /** Ends deliveries. The reader's cursor stays as it is. */
  stop(): void {
    this.pause();
    this.reader.close();
    this.#onCapacity?.();
  }

  #dueRetained(): Subscription[] {
    return this.#owner.followed().filter(({ retained }) => retained === "due");
  }

  #stopReader(): void {
    this.reader.stopAt([...new Set(this.#dueRetained().map(({ retainedBehind }) => retainedBehind ?? []))].flat());
  }

  async #sendBacklog(signal: AbortSignal): Promise<void> {
    for (const delivery of this.#outbound.unsent()) {
      const deliverable = await untilAborted(findAgain(this.#host, delivery, this.resumedVersion, signal), signal);
      // A PUBREL is not subject to the Receive Maximum.
      while (deliverable !== undefined && !this.#maySend(delivery.qos, signal)) await this.#capacity();
      signal.throwIfAborted();
      this.#outbound.resend(delivery.packetId, deliverable);
    }
    for (let pollMs = 1; this.#dueRetained().length > 0; pollMs = Math.min(2 * pollMs, pollMsMax)) {
      while (!this.#maySend(0, signal)) await this.#capacity();
      const cursor = this.reader.cursor();
      const isReady = (due: Subscription) =>
        !this.#mayHaveRetained(due) || hasReached(cursor, due.retainedBehind ?? []);
      // After an unclean election, the log may end before the stored position.
      const isAtEnd = pollMs === pollMsMax && this.reader.lag() === 0;
      const ready = this.#dueRetained().filter((due) => isAtEnd || isReady(due));
      if (ready.length > 0) await this.#sendRetained(ready, signal);
      else await this.#catchUp(pollMs, signal);
    }
    this.reader.stopAt();
    this.#phase = "live";
    this.resume();
  }

  /**
   * Delivers the session's backlog for up to `pollMs`, but only records from before the SUBSCRIBEs whose retained
   * messages are still to be sent.
   */
  async #catchUp(pollMs: number, signal: AbortSignal): Promise<void> {
    if (this.#phase !== "catching-up") {
      this.#phase = "catching-up";
      if (await this.#settleIfNoneRetained(signal)) return;
    }
    this.#stopReader();
    this.resume();
    await sleep(this.#host.node.gateway.ports.clock, pollMs, signal);
    if (this.#dueRetained().length > 0 && !this.#maySend(1, signal)) await this.#capacity();
  }

  /**
   * Checks whether any retained message matches the new subscriptions, and if not marks them as having had all
   * theirs. Otherwise they would wait for the backlog, which may take long and holds up QoS 0 messages meanwhile.
   */
  async #settleIfNoneRetained(signal: AbortSignal): Promise<boolean> {
    const { node, caller } = this.#host;
    const due = this.#dueRetained();
    const stops = due.map(({ retainedBehind }) => retainedBehind);
    this.#stopReader();
    for await (const _ of node.retained.matching(
      caller,
      due.map(({ filter }) => ({ filter })),
      signal,
    ))
      return false;
    // A repeated SUBSCRIBE starts over.
    for (const [at, subscription] of due.entries()) if (subscription.retainedBehind === stops[at]) settle(subscription);
    this.#host.changed();
    return true;
  }

  #mayHaveRetained({ retainedVersion }: Subscription): boolean {
    return retainedVersion !== 0 || this.resumedVersion > 0;
  }

  async #sendRetained(due: readonly Subscription[], signal: AbortSignal): Promise<void> {
    const { node, caller } = this.#host;
    this.#phase = "sending";
    this.reader.pause();
    for (const subscription of due) subscription.retained = "sending";
    const queries = due.filter((subscription) => this.#mayHaveRetained(subscription));
    for await (const { filter: subscription, deliverable, version } of node.retained.matching(
      caller,
      queries,
      signal,
    )) {
      const { message } = deliverable;
      while (!this.#maySend(Math.min(message.qos, subscription.qos), signal)) await this.#capacity();
      // The subscription was removed, or a repeated SUBSCRIBE starts over.
      if (subscription.retained !== "sending") continue;
      // This position is stored together with the delivery.
      subscription.retainedAfter = message.topic;
      // As in Mosquitto, No Local does not hide a retained message, so that a device can restore its own state.
      const options = combine(message, [subscription], undefined)!;
      if (arrivesLive(version, options.qos, subscription.retainedVersion ?? version, this.resumedVersion)) continue;
      this.#outbound.send(deliverable, { ...options, retain: true }, { retained: message.topic, version });
    }
    for (const subscription of due) if (subscription.retained === "sending") settle(subscription);
    this.#host.changed();
  }

  #maySend(qos: number, signal: AbortSignal): boolean {
    signal.throwIfAborted();
    return !this.#isWaiting && (qos === 0 ? this.#outbound.isWritable : this.#outbound.credit > 0);
  }

  async #capacity(): Promise<void> {
    this.bypass.update();
    await new Promise<void>((resolve) => {
      this.#onCapacity = resolve;
    });
    this.#onCapacity = undefined;
  }
}

/** Marks a subscription as having had all its retained messages. */
export function settle(subscription: Subscription): void {
  subscription.retained = "sent";
  subscription.retainedAfter = subscription.retainedBehind = undefined;
}

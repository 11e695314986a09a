// A connection's subscriptions, and the delivery of their messages.

import {
  type BusCaller,
  type BusMessage,
  type BusSubscriber,
  consumedBytes,
  locateWithin,
  SubjectTrie,
  SubscriptionSet,
} from "@varve/gateway";
import type { Connection } from "@varve/listener";
import type { Subject } from "@varve/model";
import { forEachInSlices } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { Subscribe } from "./codec.ts";
import { errorTexts, subscriptionDenial } from "./errors.ts";
import { encodePlain, encodeWithHeaders, type MessageFrame, noRespondersFrame, originOf } from "./mapping.ts";
import type { NatsNode } from "./node.ts";
import type { Recipient } from "./queue-groups/index.ts";
import { filterOf, separator } from "./subjects.ts";
import { Subscription, type SubscriptionOwner } from "./subscription.ts";

export interface SubscriberOptions {
  readonly connection: Connection;
  readonly caller: BusCaller;
  readonly hasHeaders: boolean;
  /**
   * The id that this connection's own messages carry in a header, if it has `echo: false`. Messages with this id
   * are not delivered to it.
   */
  readonly origin: string | undefined;
}

export class Subscriber implements BusSubscriber<Subscription>, Recipient<Subscription>, SubscriptionOwner {
  readonly #node: NatsNode;
  readonly #options: SubscriberOptions;
  readonly #set: SubscriptionSet<Subscription>;
  readonly #quota: RateQuota;
  readonly #bySid = new Map<string, Subscription>();
  /** An index of the connection's subscriptions, built when the first request finds no responder. */
  #bySubject: SubjectTrie<Subscription> | undefined;
  /** The number of this connection's active subscriptions that are queue group members. */
  #memberCount = 0;
  /** The number of this connection's messages that wait behind messages for queue groups. */
  #deferredCount = 0;
  #isSocketBehind = false;
  /** The ended subscriptions that have not begun to leave their queue groups. */
  readonly #ended: Subscription[] = [];
  #isClosed = false;

  constructor(node: NatsNode, options: SubscriberOptions) {
    const { caller } = options;
    this.#node = node;
    this.#options = options;
    this.#set = new SubscriptionSet(node.gateway, node.interest, caller, this);
    options.connection.labels.reader = this.#set;
    this.#quota = caller.session.quotasOf(caller.clientId).fetchQuota;
  }

  get(sid: string): Subscription | undefined {
    return this.#bySid.get(sid);
  }

  /**
   * Creates a subscription for a SUB, whose id must be free.
   * @returns a subscription to pass to `start`, or the text of an error.
   */
  create(request: Subscribe): Subscription | string {
    const filter = filterOf(request.subject);
    if (filter === undefined) return errorTexts.invalidSubject;
    if (this.#set.check(filter) !== undefined) return subscriptionDenial(request.subject, request.queue);
    const subscription = new Subscription(this, request, filter);
    if (this.#set.reserve(subscription) !== undefined) return errorTexts.subscriptions;
    this.#bySid.set(request.sid, subscription);
    this.#bySubject?.add(filter, subscription);
    if (request.queue !== undefined) this.#memberCount += 1;
    this.#options.connection.labels.subscriptions = this.#bySid.size;
    return subscription;
  }

  /**
   * Starts subscriptions, which get every message that is published afterwards.
   * @throws {ClusterError} if a topic is unavailable.
   */
  async start(subscriptions: readonly Subscription[]): Promise<void> {
    const { gateway, groups } = this.#node;
    const plain = subscriptions.filter(({ queue, isEnded }) => queue === undefined && !isEnded);
    const members = subscriptions.filter(({ queue }) => queue !== undefined);
    if (plain.length > 0) await this.#set.add(plain);
    if (members.length === 0) return;
    const filters = members.map(({ filter }) => filter);
    const start = await locateWithin(gateway, "nats", filters);
    const join = async (member: Subscription) => {
      await groups.join(member.queue!, member, start);
      member.isMember = true;
      if (member.isEnded) this.#leaveSoon(member);
    };
    await Promise.all(members.filter(({ isEnded }) => !isEnded).map(join));
  }

  /** Ends the subscriptions after the messages that were published before, so that a draining client loses none. */
  async drain(subscriptions: readonly Subscription[] = [...this.#bySid.values()]): Promise<void> {
    const plain = subscriptions.filter(({ queue }) => queue === undefined);
    await Promise.all([this.#set.drain(plain), this.#node.groups.leave(takeMembers(subscriptions))]);
    await this.#node.groups.dealer.dealt;
    await forEachInSlices(this.#node.gateway.ports.clock, subscriptions, (subscription) => this.#end(subscription));
  }

  deliver(message: BusMessage, matches: readonly Subscription[]): boolean {
    if (this.#isOwn(message) || !this.#node.canDeliver(message)) return true;
    const { dealer } = this.#node.groups;
    if (this.#deferredCount > 0 || (this.#memberCount > 0 && dealer.dealt !== undefined)) {
      this.#deferredCount += 1;
      return dealer.add(this, message, matches) && !this.#isSocketBehind;
    }
    for (const subscription of matches) this.#sendMessage(subscription, message);
    return !this.#isSocketBehind;
  }

  deal(message: BusMessage, matches: readonly Subscription[]): void {
    this.#deferredCount -= 1;
    for (const subscription of matches) this.#sendMessage(subscription, message);
  }

  resume(): void {
    if (!this.#isSocketBehind) this.#set.resume();
  }

  writable(): void {
    this.#isSocketBehind = false;
    this.resume();
    if (this.#memberCount === 0) return;
    for (const { queue } of this.#bySid.values()) if (queue !== undefined) this.#node.groups.resume(queue);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isSocketBehind(): boolean {
    return this.#isSocketBehind;
  }

  get isBehind(): boolean {
    return this.#isSocketBehind || this.#quota.delayMs() > 0;
  }

  accepts(message: BusMessage): boolean {
    const { connection, caller } = this.#options;
    if (connection.isClosed || this.#isOwn(message)) return false;
    return caller.session.permissions.allowsKey("read", message.record.topic, message.key, caller.clientId);
  }

  takeForGroup(subscription: Subscription, message: BusMessage): void {
    this.#quota.charge(consumedBytes(message.record));
    this.#sendMessage(subscription, message);
  }

  /** Sends status 503 to this connection's subscription for the reply subject, if it has one. */
  reportNoResponders(replyTo: Subject): void {
    if (this.#bySubject === undefined) {
      this.#bySubject = new SubjectTrie(separator);
      for (const subscription of this.#bySid.values()) this.#bySubject.add(subscription.filter, subscription);
    }
    const [subscription] = this.#bySubject.match(replyTo);
    if (subscription !== undefined) this.#sendFrame(subscription, noRespondersFrame(replyTo));
  }

  close(): void {
    this.#isClosed = true;
    this.#set.close(this.#node.groups.leave(takeMembers(this.#bySid.values())));
  }

  #isOwn(message: BusMessage): boolean {
    const { origin } = this.#options;
    return origin !== undefined && message.record.headers.length > 0 && message.encoded(originOf) === origin;
  }

  #sendMessage(subscription: Subscription, message: BusMessage): void {
    if (subscription.isEnded) return;
    const hasHeaders = this.#options.hasHeaders && message.record.headers.length > 0;
    this.#sendFrame(subscription, message.encoded(hasHeaders ? encodeWithHeaders : encodePlain));
  }

  #sendFrame(subscription: Subscription, { head, tail }: MessageFrame): void {
    const { connection } = this.#options;
    connection.send(head);
    connection.send(subscription.sidBytes);
    if (!connection.send(tail)) this.#isSocketBehind = true;
    subscription.delivered += 1;
    if (subscription.delivered >= subscription.messagesMax) this.#end(subscription);
  }

  /** Schedules an ended member to leave its queue group. The members that end in one turn leave together. */
  #leaveSoon(member: Subscription): void {
    if (this.#ended.push(member) > 1) return;
    void Promise.resolve().then(() => this.#node.groups.leave(takeMembers(this.#ended.splice(0))));
  }

  #end(subscription: Subscription): void {
    if (subscription.isEnded) return;
    subscription.end();
    this.#bySid.delete(subscription.sid);
    this.#set.release(subscription);
    this.#bySubject?.remove(subscription.filter, subscription);
    this.#options.connection.labels.subscriptions = this.#bySid.size;
    if (subscription.queue === undefined) return this.#set.remove(subscription);
    this.#memberCount -= 1;
    if (subscription.isMember) this.#leaveSoon(subscription);
  }
}

/** Yields the subscriptions that are still members of their queue groups. The caller must then have them leave. */
function* takeMembers(subscriptions: Iterable<Subscription>): Iterable<Subscription> {
  for (const subscription of subscriptions) {
    if (!subscription.isMember) continue;
    subscription.isMember = false;
    yield subscription;
  }
}

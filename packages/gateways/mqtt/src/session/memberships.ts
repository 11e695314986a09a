// One session's memberships in its shared subscriptions.

import { type ClusterError, type Subject, textOfSubject } from "@varve/model";
import type { Timer } from "@varve/runtime";
import { withDeadline } from "../deadline.ts";
import { clusterErrorOf, reasonCodeOf, reasonCodes } from "../errors.ts";
import type { SharedMember, SharedSubscriber } from "../shared/index.ts";
import type { SessionState } from "../store/stored-session.ts";
import type { SessionHost } from "./host.ts";
import { combine } from "./matching.ts";
import type { Outbound } from "./outbound.ts";
import type { Subscription } from "./subscription.ts";

export interface MembershipOwner {
  /** Whether shared subscriptions may deliver. False while other messages go first. */
  isLive(): boolean;
  /** Reports that a shared subscription's message has been sent to the client. */
  sent(): void;
}

/** How often a restored shared subscription whose permission was revoked checks whether it has been granted again. */
const permissionCheckMs = 1_000;
/** The most messages that a QoS 0 member of a shared subscription takes from the group at once. */
const qos0Credit = 256;

export class Memberships {
  readonly #host: SessionHost;
  readonly #outbound: Outbound;
  readonly #owner: MembershipOwner;
  readonly #current = new Map<Subscription, SharedMember>();
  /** The session's memberships in shared subscriptions, including those that have left with unacknowledged messages. */
  readonly #members = new Set<SharedMember>();
  /** Restored subscriptions that wait for their permission to return. MQTT cannot report that. */
  readonly #denied = new Set<Subscription>();
  readonly #lossMarks: Map<Subject, number>;
  #timer: Timer | undefined;
  #isRejoining = false;
  #isStopped = false;
  /** Why a shared subscription's queue has lost messages since the session joined it, if one has. */
  loss: string | undefined;

  constructor(host: SessionHost, outbound: Outbound, owner: MembershipOwner, lossMarks: SessionState["lossMarks"]) {
    this.#host = host;
    this.#outbound = outbound;
    this.#owner = owner;
    this.#lossMarks = new Map(lossMarks);
  }

  has(subscription: Subscription): boolean {
    return this.#current.has(subscription) || this.#denied.has(subscription);
  }

  state(): SessionState["lossMarks"] {
    return this.#lossMarks.size === 0 ? undefined : [...this.#lossMarks];
  }

  /**
   * Rejoins a stored session's shared subscriptions.
   * @throws {ClusterError} if the cluster cannot serve one of them now.
   */
  async restore(subscriptions: readonly Subscription[], signal: AbortSignal): Promise<void> {
    const errors = await Promise.all(subscriptions.map((subscription) => this.join(subscription, signal)));
    for (const [at, error] of errors.entries()) {
      if (error !== undefined && reasonCodeOf(error) !== reasonCodes.notAuthorized) throw error;
      if (error !== undefined) this.#denied.add(subscriptions[at]!);
    }
  }

  /** Joins a shared subscription. After an error, call `leave` or `close`. */
  async join(subscription: Subscription, signal: AbortSignal): Promise<ClusterError | undefined> {
    const { node, caller, expiryMs } = this.#host;
    const { text } = subscription;
    try {
      const member = await node.shared.join(caller, subscription, expiryMs, this.#subscriberOf(subscription), signal);
      this.#current.set(subscription, member);
      this.#members.add(member);
      if (expiryMs === 0) return undefined;
      const mark = await node.shared.lossMark(member, signal);
      if (mark > (this.#lossMarks.get(text) ?? mark))
        this.loss = `records were deleted before ${textOfSubject(text)} had finished them; see the topic's retention`;
      else this.#lossMarks.set(text, mark);
      return undefined;
    } catch (error) {
      return clusterErrorOf(error);
    }
  }

  leave(subscription: Subscription): void {
    const member = this.#current.get(subscription);
    this.#current.delete(subscription);
    this.#lossMarks.delete(subscription.text);
    if (this.#denied.delete(subscription)) void this.#host.node.shared.forget(this.#host.caller, subscription);
    if (member === undefined) return;
    member.leave();
    if (!this.#outbound.hasSharedDeliveries) this.#members.delete(member);
  }

  resume(): void {
    for (const member of this.#members) member.resume();
    this.#awaitPermission();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Detaches from all shared subscriptions.
   * @param keepMs how long the session lasts from now.
   */
  close(keepMs: number): void {
    for (const member of this.#members) member.detach(keepMs);
    if (keepMs === 0) for (const subscription of this.#denied) this.leave(subscription);
  }

  #subscriberOf(subscription: Subscription): SharedSubscriber {
    const [host, outbound] = [this.#host, this.#outbound];
    return {
      credit: () => {
        if (!this.#owner.isLive() || !outbound.isWritable) return 0;
        return subscription.qos === 0 ? qos0Credit : outbound.credit;
      },
      deliver: (deliverable, delivery) => {
        outbound.send(deliverable, combine(deliverable.message, [subscription], undefined)!, undefined, delivery);
        this.#owner.sent();
      },
      skipped: () => host.node.skipped.add(1, { reason: "not-a-topic" }),
      failed: (error) => host.disconnect(reasonCodeOf(error), `a shared subscription has ended: ${error.message}`),
    };
  }

  #awaitPermission(): void {
    if (this.#denied.size === 0 || this.#isStopped || this.#isRejoining) return;
    const { node, caller } = this.#host;
    this.#timer ??= node.gateway.ports.clock.setTimer(permissionCheckMs, () => {
      this.#timer = undefined;
      const allowed = [...this.#denied].find((subscription) => node.shared.mayJoin(caller, subscription));
      if (allowed === undefined) this.#awaitPermission();
      else this.#host.run((signal) => this.#rejoin(allowed, signal));
    });
  }

  /**
   * Joins a shared subscription whose permission has returned. A failure closes the connection, and the next one
   * tries again.
   */
  async #rejoin(subscription: Subscription, signal: AbortSignal): Promise<void> {
    const { clock } = this.#host.node.gateway.ports;
    this.#isRejoining = true;
    const error = await withDeadline(clock, "subscribing", signal, (within) => this.join(subscription, within));
    this.#isRejoining = false;
    if (error !== undefined) throw error;
    // The client may have unsubscribed meanwhile.
    if (!this.#denied.delete(subscription)) this.leave(subscription);
    else if (this.loss !== undefined) this.#host.lose(this.loss);
    this.resume();
  }
}

// One SUB of a connection.

import { type BusMessage, type CountedSubscription, type SubjectFilter, subscriptionBytes } from "@varve/gateway";
import { bytesOfSubject, type Subject } from "@varve/model";
import type { Subscribe } from "./codec.ts";
import type { Member } from "./queue-groups/index.ts";
import { filterOfKey, memberKey } from "./subjects.ts";

/**
 * The connection that a NATS subscription belongs to, as far as the subscription needs it to act as a queue group
 * member.
 */
export interface SubscriptionOwner {
  readonly isBehind: boolean;
  /** Whether all the connection's subscriptions have ended. */
  readonly isClosed: boolean;
  accepts(message: BusMessage): boolean;
  takeForGroup(subscription: Subscription, message: BusMessage): void;
}

export class Subscription implements CountedSubscription, Member {
  readonly subject: Subject;
  readonly filter: SubjectFilter;
  readonly queue: string | undefined;
  readonly sid: string;
  readonly sidBytes: Uint8Array;
  readonly bytes: number;
  delivered = 0;
  /** The number of delivered messages at which the subscription ends, from the `max_msgs` of an UNSUB. */
  messagesMax: number = Number.POSITIVE_INFINITY;
  /** Whether the subscription has joined its queue group and has not begun to leave. */
  isMember = false;
  #isEnded = false;
  readonly #owner: SubscriptionOwner;

  constructor(owner: SubscriptionOwner, { subject, queue, sid }: Subscribe, filter: SubjectFilter) {
    this.subject = subject;
    this.filter = filter;
    this.queue = queue;
    this.sid = sid;
    this.sidBytes = bytesOfSubject(sid);
    this.#owner = owner;
    // It is in the tries of the bus and the interest table. A member is in its group's too, and has a second key.
    this.bytes = subscriptionBytes(filter, subject.length + sid.length, queue === undefined ? 2 : 3);
    const key = queue === undefined ? undefined : memberKey(queue, subject);
    if (key !== undefined) this.bytes += subscriptionBytes(filterOfKey(key)!, key.length);
  }

  get isEnded(): boolean {
    return this.#isEnded || this.#owner.isClosed;
  }

  end(): void {
    this.#isEnded = true;
  }

  get interestKey(): string {
    return this.subject;
  }

  get isBehind(): boolean {
    return !this.isEnded && this.#owner.isBehind;
  }

  accepts(message: BusMessage): boolean {
    return !this.isEnded && this.#owner.accepts(message);
  }

  take(message: BusMessage): void {
    this.#owner.takeForGroup(this, message);
  }
}

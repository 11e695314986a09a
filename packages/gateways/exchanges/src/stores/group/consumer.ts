// One subscriber's consumer of a share group, which gets some of the jobs that its node acquires.

import type { ConsumerRecord } from "@varve/client";
import {
  type DeliveryEnd,
  type HeldJob,
  type HeldJobs,
  type IsolatedConsumer,
  Isolation,
  KeyFollower,
  type LoopConsumer,
  type QueueLoop,
  type ReceivedJob,
  type Suspects,
} from "@varve/gateway";
import { type ClusterError, queueHeaders } from "@varve/model";
import type { Consumer, Delivery } from "../../contract.ts";
import type { ExchangeError } from "../../errors.ts";
import { errorOfFailure } from "./failures.ts";
import { type LinkOptions, SubscriberLink } from "./subscriber-link.ts";

/**
 * How long cancelling a node's last consumer waits for requests in flight, which an unreachable leader may
 * never complete.
 */
const leaveMsMax = 2_000;

/**
 * One delivery of a share group's message. The node keeps the message locked until `settle`, and ignores later
 * calls.
 */
export class JobDelivery implements Delivery {
  readonly count: number;
  isRedelivered: boolean;
  readonly #held: HeldJobs;
  /** The consumer that received the message. Undefined for a `basic.get`. */
  readonly #consumer: GroupConsumer | undefined;
  #location: HeldJob | undefined;

  constructor(held: HeldJobs, location: HeldJob, consumer?: GroupConsumer) {
    this.count = location.deliveryCount;
    this.isRedelivered = this.count > 1;
    this.#consumer = consumer;
    this.#held = held;
    this.#location = location;
  }

  settle(end: DeliveryEnd, stored?: (failure: ExchangeError | undefined) => void, isFinal?: boolean): void {
    const location = this.#location;
    if (location === undefined) return;
    this.#location = undefined;
    const consumer = this.#consumer;
    const ackType =
      consumer?.isolation?.settle(consumer, location, end) ?? (end === "abandon" ? this.#held.abandonment : end);
    this.#held.settle(location, ackType, stored && ((failure) => stored(failure && errorOfFailure(failure))), isFinal);
  }
}

/**
 * An AMQP or STOMP consumer of a share group. After a cancel it gets no more messages, but its deliveries can
 * still be acknowledged.
 */
export class GroupConsumer extends SubscriberLink implements Consumer, LoopConsumer, IsolatedConsumer {
  readonly loop: QueueLoop;
  readonly deliveryLimit: number;
  readonly suspectFrom: number;
  readonly keepsOrder: boolean;
  readonly followsKeys: boolean;
  /**
   * Delivers suspected poison messages alone. Set only if the queue redelivers up to a limit. A client may
   * wait for one consumer's message before it acks another's, so sharing this among a connection's consumers
   * could stall it.
   */
  readonly isolation: Isolation | undefined;
  /** For each partition, the highest offset that this consumer has received, among jobs without a priority. */
  readonly #highest: number[] = [];
  readonly #follower: KeyFollower | undefined;

  constructor(options: LinkOptions, loop: QueueLoop, suspects: Suspects, followsKeys: boolean) {
    super(options);
    this.loop = loop;
    const redeliveries = options.queue.rules.deliveryLimit;
    this.deliveryLimit = (redeliveries ?? Infinity) + 1;
    this.suspectFrom = this.deliveryLimit;
    this.keepsOrder = options.queue.rules.isSingleActiveConsumer;
    this.followsKeys = followsKeys;
    this.isolation = redeliveries ? new Isolation(options.ports.clock, suspects) : undefined;
    this.#follower = followsKeys ? new KeyFollower(loop, this) : undefined;
    loop.add(this);
  }

  override credit(): number {
    const credit = super.credit();
    return this.isolation?.limit(this, credit) ?? credit;
  }

  blockedCredit(): number {
    return this.options.subscriber.blockedCredit?.() ?? 0;
  }

  wake(): void {
    this.loop.wake(this);
    this.#follower?.wake();
  }

  drain(): Promise<void> {
    return this.loop.drain(this);
  }

  deliver(job: ReceivedJob): boolean {
    const message = this.read(job.record);
    if (message === undefined) return false;
    const admission = this.isolation?.admit(this, job) ?? "deliver";
    if (admission !== "deliver") return admission === "set-aside";
    const delivery = new JobDelivery(this.loop.held, job.location, this);
    if (this.#wasOvertaken(job.record)) delivery.isRedelivered = true;
    this.#follower?.delivered(job);
    this.send(job.record, message, delivery);
    return true;
  }

  fail(error: ClusterError): void {
    this.abort(errorOfFailure(error));
  }

  protected async leave(): Promise<void> {
    this.isolation?.leave(this);
    this.#follower?.close();
    if (!this.loop.remove(this)) return;
    // Until then the loop may lock a message, which a get or a count would miss.
    await new Promise<void>((resolve) => {
      const timer = this.options.ports.clock.setTimer(leaveMsMax, resolve);
      void this.loop.ended.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /**
   * Whether this consumer has already received later jobs, because another node held this job and returned it
   * unused. Clients expect only redeliveries out of order, so such a job is flagged as one. Jobs with a
   * priority, key or delay are exempt.
   */
  #wasOvertaken(record: ConsumerRecord): boolean {
    const { partition, offset } = record;
    if (record.header(queueHeaders.priority) !== undefined) return false;
    if (offset < (this.#highest[partition] ?? -1))
      return record.key === null && record.header(queueHeaders.deliverAt) === undefined;
    this.#highest[partition] = offset;
    return false;
  }
}

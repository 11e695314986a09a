// A subscriber's share of the jobs that its node takes from a queue.

import type { ConsumerRecord, JobLocation, TakenJob } from "@varve/client";
import type { HeldJobs, LoopConsumer, QueueLoop, Verdict } from "@varve/gateway";
import { type ClusterError, queueHeaders } from "@varve/model";
import type { Consumer, Delivery } from "../../contract.ts";
import type { ExchangeError } from "../../errors.ts";
import type { Queue } from "../../topology/contract.ts";
import { errorOfFailure } from "./failures.ts";
import { type LinkOptions, SubscriberLink } from "./subscriber-link.ts";

/** A cancel waits this long for the node's last request, which an unreachable leader may keep. */
const leaveMsMax = 2_000;

/** The node renews its lock until it is settled. */
export class JobDelivery implements Delivery {
  readonly count: number;
  isRedelivered: boolean;
  readonly isLast: boolean;
  readonly #held: HeldJobs;
  #location: JobLocation | undefined;

  constructor({ rules }: Queue, held: HeldJobs, job: TakenJob, nowMs: number) {
    const { location } = job;
    this.count = location.deliveryCount;
    this.isRedelivered = this.count > 1;
    this.isLast = this.isRedelivered && this.count > (rules.deliveryLimit ?? Infinity);
    this.#held = held;
    this.#location = location;
    held.hold(job, nowMs);
  }

  settle(verdict: Verdict, stored?: (failure: ExchangeError | undefined) => void, isFinal?: boolean): void {
    const location = this.#location;
    if (location === undefined) return;
    this.#location = undefined;
    this.#held.settle(location, verdict, stored && ((failure) => stored(failure && errorOfFailure(failure))), isFinal);
  }
}

export class GroupConsumer extends SubscriberLink implements Consumer, LoopConsumer {
  readonly #loop: QueueLoop;
  /** By partition, the highest offset of the jobs without a priority that it has got. */
  readonly #highest: number[] = [];

  constructor(options: LinkOptions, loop: QueueLoop) {
    super(options);
    this.#loop = loop;
    loop.add(this);
  }

  wake(): void {
    this.#loop.wake(this);
  }

  drain(): Promise<void> {
    return this.#loop.drain(this);
  }

  deliver(job: TakenJob, nowMs: number): boolean {
    const message = this.read(job.record);
    if (message === undefined) return false;
    const delivery = new JobDelivery(this.options.queue, this.#loop.held, job, nowMs);
    if (this.#wasOvertaken(job.record)) delivery.isRedelivered = true;
    this.send(job.record, message, delivery);
    return true;
  }

  fail(error: ClusterError): void {
    this.abort(errorOfFailure(error));
  }

  protected async leave(): Promise<void> {
    if (!this.#loop.remove(this)) return;
    // Until then the loop may lock a message, which a get or a count would miss.
    await new Promise<void>((resolve) => {
      const timer = this.options.ports.clock.setTimer(leaveMsMax, resolve);
      void this.#loop.ended.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /**
   * Whether another node held the job and gave it back unused, while this consumer got later ones. Clients expect
   * only a redelivery to be out of order, unless the message itself has asked for another turn.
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

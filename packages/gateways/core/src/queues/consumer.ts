// One connection's share of a queue: its credit, tags, key ACL and fetch quota.

import { ClusterError, InvariantError } from "@varve/model";
import type { Timer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { BusCaller } from "../bus/contract.ts";
import { RecordMessage } from "../bus/message.ts";
import { quotaRecheckMs } from "../fairness/quota-wait.ts";
import { consumedBytes } from "../records/record-size.ts";
import type { QueueConsumer, QueueSubscriber, Verdict } from "./contract.ts";
import type { HeldJob, ReceivedJob, Stored } from "./held-job.ts";
import type { IsolatedConsumer, Isolation } from "./isolation.ts";
import type { LoopConsumer, QueueLoop } from "./queue-loop.ts";

/** Most consumers close for another reason than a job, so one redelivery slows nothing down. */
const suspectDeliveryCount = 3;

export class Consumer implements QueueConsumer, LoopConsumer, IsolatedConsumer {
  /** @internal */
  readonly loop: QueueLoop;
  readonly #caller: BusCaller;
  readonly #subscriber: QueueSubscriber;
  readonly #quota: RateQuota;
  readonly #isolation: Isolation;
  readonly #endClaim: ((keepMs: number | undefined) => Promise<void>) | undefined;
  /** By tag. Undefined while there are none. */
  #jobs: Map<number, HeldJob> | undefined;
  #lastTag = 0;
  /** Runs while the quota is used up. */
  #delay: Timer | undefined;
  #closed: Promise<void> | undefined;
  #isClosedByOwner = false;

  constructor(
    loop: QueueLoop,
    isolation: Isolation,
    caller: BusCaller,
    subscriber: QueueSubscriber,
    endClaim: ((keepMs: number | undefined) => Promise<void>) | undefined,
  ) {
    this.loop = loop;
    this.#isolation = isolation;
    this.#caller = caller;
    this.#subscriber = subscriber;
    this.#quota = caller.session.quotasOf(caller.clientId).fetchQuota;
    this.#endClaim = endClaim;
  }

  get groupId(): string {
    return this.loop.groupId;
  }

  get unsettled(): number {
    return this.#jobs?.size ?? 0;
  }

  /** @internal */
  get deliveryLimit(): number {
    const { deliveryLimit } = this.loop.held;
    return deliveryLimit > 0 ? deliveryLimit : Number.POSITIVE_INFINITY;
  }

  /** @internal */
  get suspectFrom(): number {
    return Math.min(this.deliveryLimit, suspectDeliveryCount);
  }

  wake(): void {
    if (this.#closed === undefined) this.loop.wake(this);
  }

  settle(tag: number, verdict: Verdict, stored?: Stored): void {
    const location = this.#jobs?.get(tag);
    if (location === undefined) return;
    this.#jobs!.delete(tag);
    if (this.#jobs!.size === 0) this.#jobs = undefined;
    this.loop.held.settle(location, this.#isolation.settle(this, location, verdict), stored);
  }

  close(keepMs?: number): Promise<void> {
    this.#isClosedByOwner = true;
    return this.#close(keepMs);
  }

  /** @internal */
  credit(): number {
    if (this.#closed !== undefined || this.#delay !== undefined) return 0;
    const delayMs = this.#quota.delayMs();
    if (delayMs === 0) return this.#isolation.limit(this, Math.max(0, this.#subscriber.credit()));
    this.#delay = this.loop.ports.clock.setTimer(Math.min(delayMs, quotaRecheckMs), () => {
      this.#delay = undefined;
      this.wake();
    });
    return 0;
  }

  /**
   * @returns false for a job that must wait, or if the caller has lost the permission, which
   * closes the consumer.
   * @internal
   */
  deliver(job: ReceivedJob): boolean {
    const { record, location } = job;
    const { protocol, session, clientId } = this.#caller;
    const message = new RecordMessage(protocol, location.id.topicId, record);
    const denial = session.permissions.checkKey("read", record.topic, message.key, clientId);
    if (denial !== undefined) {
      this.fail(new ClusterError(denial.code, denial.message));
      return false;
    }
    const admission = this.#isolation.admit(this, job);
    if (admission !== "deliver") return admission === "set-aside";
    const tag = ++this.#lastTag;
    this.#jobs ??= new Map();
    this.#jobs.set(tag, location);
    this.#quota.charge(consumedBytes(record));
    try {
      this.#subscriber.deliver({ tag, deliveryCount: location.deliveryCount, message });
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      this.loop.ports.logger.error("a consumer failed to take a job", { protocol, error: error as Error });
      this.fail(new ClusterError("UNKNOWN_SERVER_ERROR", "the gateway failed to deliver a job"));
    }
    return true;
  }

  /** @internal */
  fail(error: ClusterError): void {
    if (this.#closed !== undefined) return;
    // A keeper keeps the queue even without the permission, which may return.
    void this.#close(undefined);
    this.loop.ports.clock.defer(() => {
      if (!this.#isClosedByOwner) this.#subscriber.failed(error);
    });
  }

  #close(keepMs: number | undefined): Promise<void> {
    if (this.#closed !== undefined) return this.#closed;
    const { held } = this.loop;
    this.#delay?.cancel();
    this.#isolation.leave(this);
    for (const location of this.#jobs?.values() ?? [])
      held.settle(location, this.#isolation.settle(this, location, "abandon"));
    this.loop.remove(this);
    this.#jobs = undefined;
    this.#closed = held.stored().then(() => this.#endClaim?.(keepMs));
    return this.#closed;
  }
}

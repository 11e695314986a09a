// One connection's consumer of a queue: its flow control, delivery tags, key ACL and fetch quota.

import { ClusterError, InvariantError } from "@varve/model";
import type { Timer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { BusCaller } from "../bus/contract.ts";
import { RecordMessage } from "../bus/message.ts";
import { quotaRecheckMs } from "../fairness/quota-wait.ts";
import { consumedBytes } from "../records/record-size.ts";
import type { AcknowledgeType, QueueConsumer, QueueSubscriber } from "./contract.ts";
import type { HeldJob, ReceivedJob, Stored } from "./held-job.ts";
import type { IsolatedConsumer, Isolation } from "./isolation.ts";
import type { LoopConsumer, QueueLoop } from "./queue-loop.ts";

/**
 * The delivery count from which a job is suspected of crashing its consumers, and is delivered alone. Most
 * consumers close for unrelated reasons, so a single redelivery raises no suspicion.
 */
const suspectDeliveryCount = 3;

/**
 * One connection's consumer of a queue. It is open, throttled while its fetch quota is used up, or closed for
 * good. Closing releases every unacknowledged job, which would otherwise stay locked as long as the node
 * lives.
 */
export class Consumer implements QueueConsumer, LoopConsumer, IsolatedConsumer {
  /**
   * The loop that distributes the queue's jobs among this node's consumers.
   * @internal
   */
  readonly loop: QueueLoop;
  readonly #caller: BusCaller;
  readonly #subscriber: QueueSubscriber;
  readonly #quota: RateQuota;
  readonly #isolation: Isolation;
  readonly #unregister: ((keepMs: number | undefined) => Promise<void>) | undefined;
  /**
   * The delivered, unacknowledged jobs by delivery tag, or undefined while there are none. An ack
   * removes its job, so a repeated ack has no effect.
   */
  #jobs: Map<number, HeldJob> | undefined;
  #lastTag = 0;
  /** The timer that wakes this consumer to check its fetch quota again. Set only while the quota is used up. */
  #delay: Timer | undefined;
  #closed: Promise<void> | undefined;
  #isClosedByOwner = false;

  constructor(
    loop: QueueLoop,
    isolation: Isolation,
    caller: BusCaller,
    subscriber: QueueSubscriber,
    unregister: ((keepMs: number | undefined) => Promise<void>) | undefined,
  ) {
    this.loop = loop;
    this.#isolation = isolation;
    this.#caller = caller;
    this.#subscriber = subscriber;
    this.#quota = caller.session.quotasOf(caller.clientId).fetchQuota;
    this.#unregister = unregister;
  }

  get groupId(): string {
    return this.loop.groupId;
  }

  get unsettled(): number {
    return this.#jobs?.size ?? 0;
  }

  /**
   * How many deliveries the queue allows a job, or Infinity.
   * @internal
   */
  get deliveryLimit(): number {
    const { deliveryLimit } = this.loop.held;
    return deliveryLimit > 0 ? deliveryLimit : Number.POSITIVE_INFINITY;
  }

  /**
   * The delivery count from which a job that a closed consumer left unacknowledged is delivered alone, to
   * test whether it crashes consumers.
   * @internal
   */
  get suspectFrom(): number {
    return Math.min(this.deliveryLimit, suspectDeliveryCount);
  }

  wake(): void {
    if (this.#closed === undefined) this.loop.wake(this);
  }

  settle(tag: number, ackType: AcknowledgeType, stored?: Stored): void {
    const location = this.#jobs?.get(tag);
    if (location === undefined) return;
    this.#jobs!.delete(tag);
    if (this.#jobs!.size === 0) this.#jobs = undefined;
    this.loop.held.settle(location, this.#isolation.settle(this, location, ackType), stored);
  }

  close(keepMs?: number): Promise<void> {
    this.#isClosedByOwner = true;
    return this.#close(keepMs);
  }

  /**
   * How many more jobs this consumer can receive now. 0 while it is closed or over its fetch quota.
   * @internal
   */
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
   * Passes a job to the client's connection. A job that is suspected of crashing consumers may instead
   * be withheld and requeued later.
   * @returns false if the caller must keep the job: either it cannot be delivered yet, or the client
   *   may not read its key. A denial also closes this consumer.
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

  /**
   * Closes this consumer, and then reports the error to its subscriber.
   * @internal
   */
  fail(error: ClusterError): void {
    if (this.#closed !== undefined) return;
    // A session keeps its temporary queue even without the permission, which may be granted again.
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
    this.#closed = held.stored().then(() => this.#unregister?.(keepMs));
    return this.#closed;
  }
}

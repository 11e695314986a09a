// Sends a worker's acks and renewals to the partitions' leaders. One request per broker is in
// flight, and the acks that arrive meanwhile form the next.

import type { JobAction } from "@varve/api";
import type { Failure, NodeId } from "@varve/model";
import { Alarm } from "../../base/retries/alarm.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { entriesPerCallMax } from "../../connection/routing/leader-calls.ts";
import { AckError } from "../../log/job-records/job.ts";
import { type AckRange, acknowledgementOf, PendingAck, rangesOf } from "./ack-ranges.ts";
import type { AckCallback, Confirmation, Lease } from "./lease.ts";
import type { QueuePartition, QueuePartitions } from "./queue-partitions.ts";

export interface AcknowledgerOptions {
  readonly context: ClientContext;
  readonly groupId: string;
  readonly memberId: string;
  readonly partitions: QueuePartitions;
  /** Aborts when the worker begins to shut down, and so starts no more jobs. */
  readonly closing: AbortSignal;
  /** Called when an ack is confirmed or has failed for good, just before the ack's own callback. */
  readonly onEnded: (ack: PendingAck, error: AckError | undefined, confirmation: Confirmation | undefined) => void;
  /**
   * When the broker confirms one ack that accepts several jobs, this is called for each job but the
   * first. The first is reported through `onEnded`.
   */
  readonly onAccepted: (lease: Lease, confirmation: Confirmation) => void;
  /**
   * Called after each ack response and each attempt to send the waiting acks, since the number of unconfirmed acks
   * may have fallen.
   */
  readonly onSettled: () => void;
}

const noLeader: Failure = {
  code: "LEADER_NOT_AVAILABLE",
  message: "the partition's leader was unavailable until requestTimeoutMs",
};
const topicDeleted: Failure = { code: "INVALID_RECORD_STATE", message: "the topic was deleted" };
const workerClosed: Failure = { code: "INVALID_REQUEST", message: "the worker is closed" };

/**
 * Batches a worker's acks and lock renewals, and sends them to the partitions' leaders.
 *
 * An ack is waiting, in flight or settled; a transient failure makes it wait again if it is safe to
 * repeat. Every ack must settle exactly once, or its caller and a closing worker would be left waiting.
 * Each leader has at most one request in flight, so batches grow with the load.
 */
export class Acknowledger {
  readonly #options: AcknowledgerOptions;
  readonly #waiting = new Map<QueuePartition, PendingAck[]>();
  /** By leader, the ack ranges of the request that is in flight there. */
  readonly #sent = new Map<NodeId, readonly AckRange[]>();
  readonly #alarm: Alarm;
  #unsettled = 0;
  #drained: PromiseWithResolvers<void> | undefined;
  #isScheduled = false;
  #isDisposed = false;

  constructor(options: AcknowledgerOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.context.ports.clock, () => this.wake());
  }

  get isDisposed(): boolean {
    return this.#isDisposed;
  }

  /** How many acks are waiting or in flight. */
  get unsettled(): number {
    return this.#unsettled;
  }

  /** The locks of the jobs whose acks are waiting to be sent or in flight. */
  get leases(): Lease[] {
    return [...this.#waiting.values(), ...[...this.#sent.values()].flat()]
      .flat()
      .flatMap(({ lease, followers }) => [lease, ...(followers?.leases ?? [])]);
  }

  /**
   * Queues an ack for a job. `done` is called once: when the leader confirms the ack, or with an error
   * when it is rejected or `requestTimeoutMs` of retries have passed.
   */
  add(lease: Lease, action: JobAction, nowMs: number, done: AckCallback): void {
    const { context, closing } = this.#options;
    // V8 stores a whole number without a box.
    const deadlineMs = Math.ceil(nowMs) + context.requestTimeoutMs;
    this.#unsettled += 1;
    if (this.#waiting.get(lease.grant.partition)?.at(-1)?.tryAppend(lease, action, done, deadlineMs)) return;
    // A return or postponement leaves the delivery count unchanged, so a repeat could hit this worker's next lock
    // on the same job. A closing worker acquires no further locks.
    const isRepeatable = (action.kind !== "return" && action.kind !== "postpone") || closing.aborted;
    this.#enqueue(new PendingAck(lease, action, done, deadlineMs, isRepeatable));
  }

  /** Resolves when no ack is waiting or in flight. */
  async drained(): Promise<void> {
    if (this.#unsettled === 0) return;
    this.#drained ??= Promise.withResolvers();
    await this.#drained.promise;
  }

  /** Schedules the waiting acks to be sent at the end of this turn of the event loop. */
  wake(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    this.#options.context.ports.clock.defer(() => this.#flush());
  }

  /** Fails the waiting acks, and all later ones. */
  dispose(): void {
    this.#isDisposed = true;
    this.#flush();
  }

  #enqueue(ack: PendingAck): void {
    const { partition } = ack.lease.grant;
    const waiting = this.#waiting.get(partition);
    if (waiting === undefined) this.#waiting.set(partition, [ack]);
    else waiting.push(ack);
    this.wake();
  }

  #flush(): void {
    const nowMs = this.#options.context.ports.clock.monotonicMs();
    const byLeader = new Map<NodeId, AckRange[]>();
    const partitions = [...this.#waiting];
    this.#waiting.clear();
    this.#isScheduled = false;
    this.#alarm.cancel();
    for (const [partition, acks] of partitions) {
      const { leader, ackRetry } = partition;
      let live = acks.filter((ack) => this.#isLive(ack, nowMs));
      if (live.length === 0) continue;
      if (nowMs < ackRetry.retryAtMs) this.#alarm.at(ackRetry.retryAtMs);
      else if (leader !== undefined && !this.#sent.has(leader)) live = this.#take(leader, live, byLeader);
      if (live.length > 0) this.#waiting.set(partition, live.concat(this.#waiting.get(partition) ?? []));
      for (const { deadlineMs } of live) this.#alarm.at(deadlineMs);
    }
    for (const [leader, ranges] of byLeader) void this.#send(leader, ranges);
    this.#options.onSettled();
  }

  /**
   * Adds one partition's acks to their leader's next request in `byLeader`.
   * @returns the acks that must wait for a later request.
   */
  #take(leader: NodeId, acks: PendingAck[], byLeader: Map<NodeId, AckRange[]>): PendingAck[] {
    const request = byLeader.get(leader) ?? [];
    const ranges = rangesOf(acks);
    const free = entriesPerCallMax - request.length;
    byLeader.set(leader, request.concat(ranges.slice(0, free)));
    return ranges.slice(free).flat();
  }

  /**
   * Whether an ack or lock renewal should still be sent. If it has timed out, its worker or topic is
   * gone, or it would renew a finished job's lock, this fails it and returns false.
   */
  #isLive(ack: PendingAck, nowMs: number): boolean {
    const { lease, action } = ack;
    const isObsolete = action.kind === "renew" && lease.state === "finished";
    if (this.#isDisposed || isObsolete) this.#fail(ack, workerClosed);
    else if (lease.grant.partition.isDeleted) this.#fail(ack, topicDeleted);
    else if (nowMs >= ack.deadlineMs) this.#fail(ack, ack.inDoubtFailure ?? noLeader);
    else return true;
    return false;
  }

  async #send(leader: NodeId, ranges: readonly AckRange[]): Promise<void> {
    const { context, groupId, memberId, partitions, onSettled } = this.#options;
    const request = { groupId, memberId, acknowledgements: ranges.map(acknowledgementOf) };
    const sentAtMs = context.ports.clock.monotonicMs();
    this.#sent.set(leader, ranges);
    const outcomes = await partitions.subscriptionAt(leader).call({
      partitions: [...new Set(ranges.map((range) => range[0]!.lease.grant.partition))],
      outcomeCount: ranges.length,
      throttleMs: 0,
      isWaiting: false,
      send: (subscription) => subscription.acknowledge(request),
    });
    this.#sent.delete(leader);
    const confirmation = { sentAtMs, receivedAtMs: context.ports.clock.monotonicMs() };
    outcomes.forEach((outcome, at) => {
      if (outcome.kind === "ok") this.#onSuccess(ranges[at]!, confirmation);
      else
        this.#onFailure(
          ranges[at]!.flatMap((ack) => ack.split()),
          outcome.failure,
        );
    });
    this.wake();
    onSettled();
  }

  #onSuccess(range: AckRange, confirmation: Confirmation): void {
    range[0]!.lease.grant.partition.ackRetry.reset();
    for (const ack of range) {
      this.#settle(ack, undefined, confirmation);
      if (ack.followers === undefined) continue;
      const { leases, callbacks } = ack.followers;
      for (let at = 0; at < leases.length; at += 1) {
        this.#options.onAccepted(leases[at]!, confirmation);
        callbacks[at]!(undefined, leases[at]!, confirmation);
      }
      this.#countSettled(leases.length);
    }
  }

  #onFailure(range: AckRange, failure: Failure): void {
    const { partition } = range[0]!.lease.grant;
    const isTransient = this.#options.partitions.backOff(partition, partition.ackRetry, failure);
    for (const ack of range) {
      if (isTransient || failure.code === "UNKNOWN_SERVER_ERROR") ack.inDoubtFailure = failure;
      ack.isAlone ||= failure.code === "INVALID_RECORD_STATE";
      if (isTransient ? ack.isRepeatable : ack.isAlone && range.length > 1) this.#enqueue(ack);
      else this.#fail(ack, failure);
    }
  }

  #fail(ack: PendingAck, failure: Failure): void {
    // An earlier send of this ack may have ended the lock, so the outcome is unknown. A renewal ends no lock.
    const inDoubtFailure = ack.action.kind === "renew" ? undefined : ack.inDoubtFailure;
    const { code, message } = inDoubtFailure ?? failure;
    const outcome = inDoubtFailure === undefined ? "refused" : "unknown";
    for (const single of ack.split()) this.#settle(single, new AckError(code, message, outcome, single.lease));
  }

  #settle(ack: PendingAck, error: AckError | undefined, confirmation?: Confirmation): void {
    this.#options.onEnded(ack, error, confirmation);
    ack.done(error, ack.lease, confirmation);
    this.#countSettled(1);
  }

  #countSettled(count: number): void {
    this.#unsettled -= count;
    if (this.#unsettled > 0) return;
    this.#drained?.resolve();
    this.#drained = undefined;
  }
}

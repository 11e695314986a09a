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
  /** Aborts when the worker starts no more jobs. */
  readonly closing: AbortSignal;
  /** An ack has ended. Its callback runs next. */
  readonly onEnded: (ack: PendingAck, error: AckError | undefined, confirmation: Confirmation | undefined) => void;
  /** Some acks have ended. */
  readonly onSettled: () => void;
}

const noLeader: Failure = {
  code: "LEADER_NOT_AVAILABLE",
  message: "the partition's leader was unavailable until requestTimeoutMs",
};
const topicDeleted: Failure = { code: "INVALID_RECORD_STATE", message: "the topic was deleted" };
const workerClosed: Failure = { code: "INVALID_REQUEST", message: "the worker is closed" };

export class Acknowledger {
  readonly #options: AcknowledgerOptions;
  readonly #waiting = new Map<QueuePartition, PendingAck[]>();
  /** The request in flight at each leader. */
  readonly #sent = new Map<NodeId, readonly AckRange[]>();
  readonly #alarm: Alarm;
  #unsettled = 0;
  #drained: PromiseWithResolvers<void> | undefined;
  #isScheduled = false;
  /** A broker has confirmed a postponement. */
  #canPostpone = false;
  /** Until then, postponements go alone, and take turns with the other acks. */
  #wasPostponement = false;
  #isDisposed = false;

  constructor(options: AcknowledgerOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.context.ports.clock, () => this.wake());
  }

  get isDisposed(): boolean {
    return this.#isDisposed;
  }

  /** Acks that are waiting or in flight. */
  get unsettled(): number {
    return this.#unsettled;
  }

  /** The jobs of those acks. */
  get leases(): Lease[] {
    return [...this.#waiting.values(), ...[...this.#sent.values()].flat()].flat().map(({ lease }) => lease);
  }

  /** Retries for up to `requestTimeoutMs`, then calls `done` with an error. */
  add(lease: Lease, action: JobAction, nowMs: number, done: AckCallback): void {
    const { context, closing } = this.#options;
    // V8 stores a whole number without a box.
    const deadlineMs = Math.ceil(nowMs) + context.requestTimeoutMs;
    // These do not count as a delivery, so a repeat would also match this worker's next lock on the job.
    const isRepeatable = (action.kind !== "return" && action.kind !== "postpone") || closing.aborted;
    this.#unsettled += 1;
    this.#enqueue(new PendingAck(lease, action, done, deadlineMs, isRepeatable));
  }

  /** Resolves when no ack is waiting or in flight. */
  async drained(): Promise<void> {
    if (this.#unsettled === 0) return;
    this.#drained ??= Promise.withResolvers();
    await this.#drained.promise;
  }

  /** Sends what it can, at the end of this turn of the event loop. */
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

  /** Adds acks to their leader's next request. @returns those that must wait. */
  #take(leader: NodeId, acks: PendingAck[], byLeader: Map<NodeId, AckRange[]>): PendingAck[] {
    // An older broker rejects the whole request, and with it the acks of other jobs.
    const alone = this.#canPostpone ? [] : acks.filter(isPostponement);
    const together = alone.length === 0 ? acks : acks.filter((ack) => !isPostponement(ack));
    if (alone.length > 0 && !byLeader.has(leader) && (together.length === 0 || !this.#wasPostponement)) {
      void this.#send(leader, [[alone[0]!]]);
      return acks.filter((ack) => ack !== alone[0]);
    }
    const request = byLeader.get(leader) ?? [];
    const ranges = rangesOf(together);
    const free = entriesPerCallMax - request.length;
    byLeader.set(leader, request.concat(ranges.slice(0, free)));
    return ranges.slice(free).flat().concat(alone);
  }

  /** Settles an ack that must not be sent. */
  #isLive(ack: PendingAck, nowMs: number): boolean {
    const { lease, action } = ack;
    const isObsolete = action.kind === "renew" && lease.state === "finished";
    if (this.#isDisposed || isObsolete) this.#fail(ack, workerClosed);
    else if (lease.grant.partition.isDeleted) this.#fail(ack, topicDeleted);
    else if (nowMs >= ack.deadlineMs) this.#fail(ack, ack.doubt ?? noLeader);
    else return true;
    return false;
  }

  async #send(leader: NodeId, ranges: readonly AckRange[]): Promise<void> {
    const { context, groupId, memberId, partitions, onSettled } = this.#options;
    const request = { groupId, memberId, acknowledgements: ranges.map(acknowledgementOf) };
    const sentAtMs = context.ports.clock.monotonicMs();
    this.#sent.set(leader, ranges);
    this.#wasPostponement = isPostponement(ranges[0]![0]!);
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
      else this.#onFailure(ranges[at]!, outcome.failure);
    });
    this.wake();
    onSettled();
  }

  #onSuccess(range: AckRange, confirmation: Confirmation): void {
    range[0]!.lease.grant.partition.ackRetry.reset();
    this.#canPostpone ||= isPostponement(range[0]!);
    for (const ack of range) this.#settle(ack, undefined, confirmation);
  }

  #onFailure(range: AckRange, failure: Failure): void {
    const { partition } = range[0]!.lease.grant;
    const isTransient = this.#options.partitions.backOff(partition, partition.ackRetry, failure);
    for (const ack of range) {
      if (isTransient || failure.code === "UNKNOWN_SERVER_ERROR") ack.doubt = failure;
      ack.isAlone ||= failure.code === "INVALID_RECORD_STATE";
      if (isTransient ? ack.isRepeatable : ack.isAlone && range.length > 1) this.#enqueue(ack);
      else this.#fail(ack, failure);
    }
  }

  #fail(ack: PendingAck, failure: Failure): void {
    // An earlier attempt may be why the lock is gone. No renewal can be.
    const doubt = ack.action.kind === "renew" ? undefined : ack.doubt;
    const { code, message } = doubt ?? failure;
    this.#settle(ack, new AckError(code, message, doubt === undefined ? "refused" : "unknown", ack.lease));
  }

  #settle(ack: PendingAck, error: AckError | undefined, confirmation?: Confirmation): void {
    this.#unsettled -= 1;
    this.#options.onEnded(ack, error, confirmation);
    ack.done(error, confirmation);
    if (this.#unsettled > 0) return;
    this.#drained?.resolve();
    this.#drained = undefined;
  }
}

function isPostponement({ action }: PendingAck): boolean {
  return action.kind === "postpone";
}

// A job that a node holds, the list of them, and how their acks are sent as ranges.

import type { Acknowledgement, JobAction, JobSubscription } from "@varve/api";
import type { ConsumerRecord } from "@varve/client";
import { type ClusterError, type Failure, invariant, type Offset, type PartitionId } from "@varve/model";
import type { AcknowledgeType } from "./contract.ts";

/** The cause that is recorded in the dead letter of a job that a gateway's client has rejected. */
export const rejectedJobCause = "rejected by a gateway's client";

/** A callback for when an ack is durable, or has failed with the given error. */
export type Stored = (failure: ClusterError | undefined) => void;

/**
 * How a node acknowledges a job that it has locked. Besides a consumer's ack types, a number requeues the job with
 * a delay of that many milliseconds, and "interrupt" requeues it without counting against its delivery limit.
 */
export type NodeAckType = AcknowledgeType | "interrupt" | number;

/**
 * One delivery of a job that is locked for this node. It passes through three states:
 * - unacknowledged: in the node's `HeldList`, without `ackType`;
 * - ack pending: still in the list, with `ackType`;
 * - ended: out of the list for good, because the ack is stored or has failed, or the lock is lost.
 */
export class HeldJob {
  readonly id: PartitionId;
  readonly offset: Offset;
  readonly deliveryCount: number;
  /**
   * The leader epoch of the record batch that contains the job. It is sent with the job's ack, so that
   * the leader rejects the ack if the log was truncated and another record has that offset now.
   */
  readonly leaderEpoch: number | undefined;
  /**
   * The consumer that received the job. It is closed if the node loses the lock, since another may then run
   * the job.
   */
  consumer: { fail(error: ClusterError): void } | undefined = undefined;
  /** How the job was acknowledged. Undefined while it is unacknowledged. */
  ackType: NodeAckType | undefined = undefined;
  /**
   * The callback that waits for this job's ack to be stored. A timeout calls and clears it, so that it runs
   * only once.
   */
  stored: Stored | undefined = undefined;
  /**
   * Whether to keep retrying the job's ack unchanged after a timeout. If false, a timed-out accept or
   * reject requeues the job instead, because the client gets an error and expects a redelivery.
   */
  isFinal = true;
  /** The previous job in the `HeldList`. Invariant: set exactly when `next` is. */
  previous: HeldJob | undefined = undefined;
  /** The next job in the `HeldList`, or undefined if this job is not in the list. */
  next: HeldJob | undefined = undefined;

  constructor(id: PartitionId, offset: Offset, deliveryCount: number, leaderEpoch?: number) {
    this.id = id;
    this.offset = offset;
    this.deliveryCount = deliveryCount;
    this.leaderEpoch = leaderEpoch;
  }

  get isHeld(): boolean {
    return this.next !== undefined;
  }
}

export interface ReceivedJob {
  readonly record: ConsumerRecord;
  readonly location: HeldJob;
}

/**
 * The jobs that a node holds in one queue, as a circular linked list. The links are fields of the jobs, so
 * adding a job allocates nothing. Linking a job twice would cut other jobs out of the list, so that is
 * asserted.
 */
export class HeldList {
  size = 0;
  readonly #ring = new HeldJob(undefined as never, 0 as Offset, 0);

  constructor() {
    this.#ring.previous = this.#ring;
    this.#ring.next = this.#ring;
  }

  add(job: HeldJob): void {
    invariant(!job.isHeld, "a job is added to the held jobs only once");
    job.previous = this.#ring.previous;
    job.next = this.#ring;
    job.previous!.next = job;
    this.#ring.previous = job;
    this.size += 1;
  }

  delete(job: HeldJob): void {
    invariant(job.isHeld, "only a held job is removed from the held jobs");
    job.previous!.next = job.next;
    job.next!.previous = job.previous;
    job.previous = undefined;
    job.next = undefined;
    this.size -= 1;
  }

  filter(matches: (job: HeldJob) => boolean): HeldJob[] {
    const jobs: HeldJob[] = [];
    for (let job = this.#ring.next!; job !== this.#ring; job = job.next!) if (matches(job)) jobs.push(job);
    return jobs;
  }
}

function byPartitionAndOffset(one: HeldJob, other: HeldJob): number {
  return one.id.partition - other.id.partition || one.offset - other.offset;
}

const actions: Readonly<Record<Exclude<NodeAckType, number>, JobAction>> = {
  accept: { kind: "accept" },
  release: { kind: "release", delayMs: undefined, cause: "released by a gateway's client" },
  interrupt: { kind: "release", delayMs: undefined, cause: "the gateway's node shut down", isInterrupted: true },
  return: { kind: "return" },
  reject: { kind: "reject", cause: rejectedJobCause },
};

/** Whether the job's ack puts it straight back at its place in the queue. */
export function isRequeued({ ackType }: HeldJob): boolean {
  return ackType === "release" || ackType === "return" || ackType === "interrupt";
}

export function ackActionOf({ ackType }: HeldJob): JobAction {
  if (typeof ackType !== "number") return actions[ackType!];
  return { kind: "release", delayMs: ackType, cause: "the job's target cannot store it yet; see the node's log" };
}

/**
 * The most jobs in one acknowledge request. It keeps the request within the broker's limits on ranges and
 * offsets.
 */
const jobsPerRequestMax = 10_000;

export interface RangeSender {
  readonly subscription: JobSubscription;
  readonly groupId: string;
  readonly memberId: string;
  actionOf(job: HeldJob): JobAction;
  done(job: HeldJob, failure: Failure | undefined): void;
}

/**
 * Acknowledges jobs at their leader, and reports each outcome to `sender.done`. Sorts `all` in place.
 * @param mayJoin whether consecutive offsets with the same action are sent as one range.
 * @throws {ClusterError} if a request fails as a whole.
 */
export async function acknowledgeAll(sender: RangeSender, all: HeldJob[], mayJoin = true): Promise<void> {
  const { subscription, groupId, memberId } = sender;
  const again: HeldJob[] = [];
  if (all.some((job, at) => at > 0 && byPartitionAndOffset(all[at - 1]!, job) > 0)) all.sort(byPartitionAndOffset);
  for (let start = 0; start < all.length;) {
    const acknowledgements: (Acknowledgement & { lastOffset: Offset })[] = [];
    for (let at = start; at < Math.min(all.length, start + jobsPerRequestMax); at += 1) {
      const { id, offset, deliveryCount, leaderEpoch } = all[at]!;
      const action = sender.actionOf(all[at]!);
      const last = acknowledgements.at(-1);
      const isNext =
        last?.lastOffset === offset - 1 && last.id.partition === id.partition && last.leaderEpoch === leaderEpoch;
      if (mayJoin && isNext && last.action === action && last.deliveryCount === deliveryCount) last.lastOffset = offset;
      else acknowledgements.push({ id, firstOffset: offset, lastOffset: offset, action, deliveryCount, leaderEpoch });
    }
    const outcomes = await subscription.acknowledge({ groupId, memberId, acknowledgements });
    for (const [at, outcome] of outcomes.entries()) {
      const count = acknowledgements[at]!.lastOffset - acknowledgements[at]!.firstOffset + 1;
      const failure = outcome.kind === "failed" ? outcome.failure : undefined;
      // A range is all or nothing, and one lost lock must not fail the others.
      const isSplit = count > 1 && failure?.code === "INVALID_RECORD_STATE";
      for (const end = start + count; start < end; start += 1)
        if (isSplit) again.push(all[start]!);
        else sender.done(all[start]!, failure);
    }
  }
  if (again.length > 0) await acknowledgeAll(sender, again, false);
}

// A job that a node holds, the list of them, and how their verdicts are sent as ranges.

import type { Acknowledgement, JobAction, JobSubscription } from "@varve/api";
import type { ConsumerRecord } from "@varve/client";
import type { ClusterError, Failure, Offset, PartitionId } from "@varve/model";
import type { Verdict } from "./contract.ts";

/** What a dead letter gives as its cause. */
export const rejectedJobCause = "rejected by a gateway's client";

export type Stored = (failure: ClusterError | undefined) => void;

/** A number releases the job for that many milliseconds. "interrupt" releases it without using up a delivery. */
export type Ending = Verdict | "interrupt" | number;

/** One delivery of a job. */
export class HeldJob {
  readonly id: PartitionId;
  readonly offset: Offset;
  readonly deliveryCount: number;
  /** The leader epoch of the batch that delivered the job. See `Acknowledgement.leaderEpoch`. */
  readonly leaderEpoch: number | undefined;
  /** Is closed if the job goes to another node. */
  consumer: { fail(error: ClusterError): void } | undefined = undefined;
  /** Set once it is settled. */
  verdict: Ending | undefined = undefined;
  /** Set until the settler is told the outcome. */
  stored: Stored | undefined = undefined;
  /** No client expects the job again if its verdict is late. */
  isFinal = true;
  /** Its neighbours in the `HeldList`, or both undefined. */
  previous: HeldJob | undefined = undefined;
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

/** A ring through the jobs themselves, so that holding one allocates nothing more. */
export class HeldList {
  size = 0;
  readonly #ring = new HeldJob(undefined as never, 0 as Offset, 0);

  constructor() {
    this.#ring.previous = this.#ring;
    this.#ring.next = this.#ring;
  }

  add(job: HeldJob): void {
    job.previous = this.#ring.previous;
    job.next = this.#ring;
    job.previous!.next = job;
    this.#ring.previous = job;
    this.size += 1;
  }

  delete(job: HeldJob): void {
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

function byPlace(one: HeldJob, other: HeldJob): number {
  return one.id.partition - other.id.partition || one.offset - other.offset;
}

const actions: Readonly<Record<Exclude<Ending, number>, JobAction>> = {
  accept: { kind: "accept" },
  release: { kind: "release", delayMs: undefined, cause: "released by a gateway's client" },
  interrupt: { kind: "release", delayMs: undefined, cause: "the gateway's node shut down", isInterrupted: true },
  return: { kind: "return" },
  reject: { kind: "reject", cause: rejectedJobCause },
};

/** Whether the job goes straight back to its place in the queue. */
export function isRequeued({ verdict }: HeldJob): boolean {
  return verdict === "release" || verdict === "return" || verdict === "interrupt";
}

export function verdictOf({ verdict }: HeldJob): JobAction {
  if (typeof verdict !== "number") return actions[verdict!];
  return { kind: "release", delayMs: verdict, cause: "the job's target cannot store it yet; see the node's log" };
}

/** Within the broker's limits on ranges and offsets. */
const jobsPerRequestMax = 10_000;

export interface RangeSender {
  readonly subscription: JobSubscription;
  readonly groupId: string;
  readonly memberId: string;
  actionOf(job: HeldJob): JobAction;
  done(job: HeldJob, failure: Failure | undefined): void;
}

/** Sends neighbours as one range. @throws {ClusterError} if a request fails as a whole. */
export async function acknowledgeAll(sender: RangeSender, all: HeldJob[], mayJoin = true): Promise<void> {
  const { subscription, groupId, memberId } = sender;
  const again: HeldJob[] = [];
  if (all.some((job, at) => at > 0 && byPlace(all[at - 1]!, job) > 0)) all.sort(byPlace);
  for (let start = 0; start < all.length; ) {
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

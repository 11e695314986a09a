// The locks that a node holds in one queue: renews them, and sends their verdicts in batches.

import type { JobAction } from "@varve/api";
import type { JobLocation, RawJobs, TakenJob } from "@varve/client";
import { ClusterError } from "@varve/model";
import { type Clock, type Timer, turn } from "@varve/runtime";
import type { Verdict } from "./contract.ts";
import { type UnsettledJob, UnsettledJobs } from "./unsettled-jobs.ts";

/** What a dead letter gives as its cause. */
export const rejectedJobCause = "rejected by a gateway's client";

export type Stored = (failure: ClusterError | undefined) => void;

/** A number releases the job for that many milliseconds. */
type Ending = Verdict | number;

interface Settlement {
  readonly location: JobLocation;
  readonly verdict: Ending;
  readonly stored: Stored | undefined;
  /** Set if the verdict also applies to a later lock on the job. */
  readonly finished: UnsettledJob | undefined;
}

const actions: Readonly<Record<Verdict, JobAction>> = {
  accept: { kind: "accept" },
  release: { kind: "release", delayMs: undefined, cause: "released by a gateway's client" },
  return: { kind: "return" },
  reject: { kind: "reject", cause: rejectedJobCause },
};

function actionOf(verdict: Ending): JobAction {
  if (typeof verdict !== "number") return actions[verdict];
  return { kind: "release", delayMs: verdict, cause: "the job's target cannot store it yet; see the node's log" };
}

/** Whether a retry may succeed once the cluster has recovered. */
export function isOutage(error: ClusterError): boolean {
  return error.retriable || error.code === "BROKER_NOT_AVAILABLE";
}

export class HeldJobs {
  /** Jobs so far. */
  accepted = 0;
  /** Releases and returns so far. */
  requeues = 0;
  readonly #clock: Clock;
  readonly #jobs: RawJobs;
  readonly #groupId: string;
  readonly #signal: AbortSignal;
  /** Each with the monotonic time from which it is renewed. */
  readonly #held = new Map<JobLocation, number>();
  readonly #unsettled = new UnsettledJobs();
  #lockMs = 0;
  #renewal: Timer | undefined;
  #waiting: Settlement[] = [];
  #lastRound: Promise<void> = Promise.resolve();
  /** Jobs that are on their way back to the queue. */
  #requeueing = 0;
  /** Those of them whose verdict could not reach a leader. */
  #stranded: Settlement[] = [];

  /** @param signal aborts at shutdown. */
  constructor(clock: Clock, jobs: RawJobs, groupId: string, signal: AbortSignal) {
    this.#clock = clock;
    this.#jobs = jobs;
    this.#groupId = groupId;
    this.#signal = signal;
  }

  /** Resolves once the verdicts so far are stored or have failed. */
  stored(): Promise<void> {
    return this.#lastRound;
  }

  /** Whether a take could now overtake a job that was released or returned. */
  get isRequeueing(): boolean {
    return this.#requeueing + this.#stranded.length > 0;
  }

  /**
   * Resolves once the jobs that were released or returned are back in the queue. Repeats the verdicts that failed.
   * @throws {ClusterError} a retriable one, if they fail again.
   */
  async requeued(): Promise<void> {
    for (const { location, verdict } of this.#stranded.splice(0)) this.settle(location, verdict);
    await this.#lastRound;
    if (this.#stranded.length > 0) throw new ClusterError("LEADER_NOT_AVAILABLE", "cannot return jobs to the queue");
  }

  hold(job: TakenJob, nowMs: number): void {
    this.#unsettled.add(job);
    this.#keepLocked(job, nowMs);
  }

  /** Leaves out the jobs that this node has delivered under a lock that expired, and takes their new locks over. */
  withoutRepeats(taken: readonly TakenJob[]): readonly TakenJob[] {
    return taken.filter((job) => {
      const earlier = job.location.deliveryCount > 1 ? this.#unsettled.earlierOf(job) : undefined;
      if (earlier === undefined) return true;
      this.#held.delete(earlier.location);
      this.#unsettled.relock(earlier, job.location);
      if (earlier.verdict === undefined) this.#keepLocked(job, this.#clock.monotonicMs());
      else this.settle(job.location, earlier.verdict);
      return false;
    });
  }

  #keepLocked({ location, lockMs }: TakenJob, nowMs: number): void {
    if (lockMs < this.#lockMs) this.#stopRenewing();
    this.#lockMs = lockMs;
    this.#held.set(location, nowMs + lockMs / 4);
    this.#scheduleRenewal();
  }

  /** @param isFinal no client is told if the verdict fails, so none expects the job again. */
  settle(delivered: JobLocation, verdict: Ending, stored?: Stored, isFinal: boolean = stored === undefined): void {
    const job = this.#unsettled.find(delivered);
    const location = job?.location ?? delivered;
    const isFinished = isFinal && (verdict === "accept" || verdict === "reject");
    if (job !== undefined && isFinished) job.verdict = verdict;
    else if (job !== undefined) this.#unsettled.delete(job);
    this.#held.delete(location);
    if (this.#held.size === 0) this.#stopRenewing();
    if (verdict === "accept") this.accepted += 1;
    else if (verdict === "release" || verdict === "return") {
      this.requeues += 1;
      this.#requeueing += 1;
    }
    if (this.#waiting.push({ location, verdict, stored, finished: isFinished ? job : undefined }) === 1)
      this.#lastRound = this.#lastRound.then(() => this.#send());
  }

  /** One round at a time, so that verdicts gather while the previous ones are stored. */
  async #send(): Promise<void> {
    await turn(this.#clock);
    const byVerdict = Map.groupBy(this.#waiting, ({ verdict }) => verdict);
    this.#waiting = [];
    await Promise.all([...byVerdict].map(([verdict, settlements]) => this.#store(verdict, settlements)));
  }

  async #store(verdict: Ending, settlements: readonly Settlement[]): Promise<void> {
    const locations = settlements.map(({ location }) => location);
    const failures = await this.#jobs.acknowledge(this.#groupId, locations, actionOf(verdict), {
      signal: this.#signal,
    });
    const requeues = verdict === "release" || verdict === "return";
    if (requeues) this.#requeueing -= settlements.length;
    for (const [at, settlement] of settlements.entries()) {
      const error = failures[at] && new ClusterError(failures[at].code, failures[at].message);
      if (requeues && error !== undefined && isOutage(error)) this.#stranded.push(settlement);
      const { finished, location } = settlement;
      if (finished?.location === location) {
        if (error === undefined) this.#unsettled.delete(finished);
        else this.#unsettled.keep(finished);
      }
      settlement.stored?.(error);
    }
  }

  #scheduleRenewal(): void {
    if (this.#held.size === 0 || this.#signal.aborted) return;
    this.#renewal ??= this.#clock.setTimer(this.#lockMs / 4, () => {
      this.#renewal = undefined;
      void this.#renew();
      this.#scheduleRenewal();
    });
  }

  #stopRenewing(): void {
    this.#renewal?.cancel();
    this.#renewal = undefined;
  }

  async #renew(): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    const due = [...this.#held].filter(([, dueMs]) => dueMs <= nowMs).map(([location]) => location);
    for (const location of due) this.#held.set(location, Number.POSITIVE_INFINITY);
    const failures = await this.#jobs.acknowledge(this.#groupId, due, { kind: "renew" }, { signal: this.#signal });
    for (const [at, location] of due.entries()) {
      // The lock is lost. Unless this node takes the job again, the verdict on this delivery fails.
      if (failures[at]?.code === "INVALID_RECORD_STATE") this.#held.delete(location);
      else if (this.#held.has(location)) this.#held.set(location, nowMs);
    }
  }
}

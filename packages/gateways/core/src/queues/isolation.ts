// Keeps a poison job, which crashes its consumer, from getting healthy jobs dead-lettered with it.
//
// The node cannot tell which of a closed consumer's jobs was the cause, so all become suspects, and a last
// allowed delivery counts only if the consumer held no other job. To get there, the node delivers each suspect
// alone. That isolation has a time limit, because a consumer may need more jobs before it acknowledges any. If
// it crashes only on such a batch, separation.ts looks for the cause. If that fails too, the delivery limit
// finally applies to each job.

import { invariant } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import type { AcknowledgeType } from "./contract.ts";
import type { HeldJob, NodeAckType, ReceivedJob } from "./held-job.ts";
import { batchCrashesMax, isolationMsMin, rotationMs } from "./limits.ts";
import type { QueueLoop } from "./queue-loop.ts";
import { Separation } from "./separation.ts";
import { type Crash, Suspect, type Suspects } from "./suspects.ts";

/**
 * How a delivery ends: with the consumer's ack, or with "abandon" if the consumer closed without acknowledging
 * the job.
 */
export type DeliveryEnd = AcknowledgeType | "abandon";

export interface IsolatedConsumer {
  readonly loop: Pick<QueueLoop, "groupId" | "held">;
  /** How many deliveries the consumer's queue allows a job. May be Infinity. */
  readonly deliveryLimit: number;
  /**
   * The delivery count from which a job whose consumer closed is suspected of crashing it, and is delivered
   * alone. At most `deliveryLimit`.
   */
  readonly suspectFrom: number;
  /**
   * Whether the consumer needs its jobs in queue order. A {@link Separation} reorders jobs, so with this flag
   * it starts only after a wait of `rotationMs`.
   */
  readonly keepsOrder?: boolean;
  /**
   * Whether the consumer may have several unacknowledged jobs with the same key. With this flag, a suspect
   * that has a key is never delayed behind later jobs, since a key's jobs must stay in order.
   */
  readonly followsKeys?: boolean;
  wake(): void;
}

/**
 * A period in which ordinary deliveries pause, so that a {@link Suspect} can run alone and a crash can be
 * blamed on it. The consumer is either waiting for that job or running it.
 */
interface IsolationPeriod {
  readonly consumer: IsolatedConsumer;
  readonly timer: Timer;
  /** The suspect that is running alone. Undefined until it has been delivered. */
  readonly running: { readonly suspect: Suspect; readonly location: HeldJob } | undefined;
}

/**
 * Finds the job that keeps crashing a client, by delivering each suspected job while the client has no
 * other. One instance covers consumers that crash together, such as those of one connection. Its
 * states are:
 * - normal (no `#period`): jobs flow freely;
 * - waiting (`#period` without a running job): deliveries pause until the client is idle;
 * - isolating: the client has one suspected job, and gets no other;
 * - off: the client did not acknowledge in time during a pause, so more pauses would only stall it.
 */
export class Isolation {
  readonly #clock: Clock;
  readonly #suspects: Suspects;
  /**
   * The number of jobs that the client has received and not acknowledged. If it is 1 when the client
   * crashes, that job is blamed for the crash.
   */
  #unsettled = 0;
  #period: IsolationPeriod | undefined;
  /**
   * The suspects that caused no crash when they were delivered alone. The node keeps them locked and
   * undelivered, so that the queue's next suspect can be tested. They are requeued when that test (`#period`)
   * ends.
   */
  readonly #setAside = new Map<HeldJob, Suspect>();
  /** The consumers whose deliveries are paused for an {@link IsolationPeriod}. They are woken when it ends. */
  readonly #withheld = new Set<IsolatedConsumer>();
  /**
   * The consumer whose last job was a suspect. The next jobs may be suspects too and have to run alone, so
   * this consumer gets one job at a time.
   */
  #limitedToOneJob: IsolatedConsumer | undefined;
  /**
   * Whether the node has given up delivering suspects to this client one at a time. Set for good once such a
   * test times out without an ack, since more tests would only stall the client.
   */
  #isDisabled = false;
  /**
   * The latest inconclusive test of a suspect: it was the consumer's only job for at least `rotationMs`, and
   * neither an ack nor a crash followed. The consumer may just have been waiting for a full batch. So a crash
   * still counts against the job for `forMs` after normal deliveries resume, which they did at the monotonic
   * time `atMs`.
   */
  #lastTimeout: { readonly suspect: Suspect; readonly atMs: number; readonly forMs: number } | undefined;
  /**
   * The fallback search, which starts when delivering suspects one at a time has timed out, as with a
   * consumer that waits for a full batch.
   */
  #separation: Separation | undefined;
  /**
   * Describes the consumer crash that is being handled: whether the consumer had only one job, and
   * which job is blamed. It is computed before the consumer's jobs are requeued one by one. Otherwise
   * the last of them would look like the consumer's only job.
   */
  #currentCrash:
    | { readonly crash: Crash; readonly wasAlone: boolean; readonly blamed: Suspect | undefined }
    | undefined;

  constructor(clock: Clock, suspects: Suspects) {
    this.#clock = clock;
    this.#suspects = suspects;
  }

  /**
   * Returns how many jobs the consumer may receive now, out of the `credit` that it asks for. That is at most
   * one while suspects are being delivered alone.
   */
  limit(consumer: IsolatedConsumer, credit: number): number {
    this.#separation?.noteCredit(consumer.loop.held, credit);
    const period = this.#period;
    if (period === undefined) return this.#limitedToOneJob === consumer ? Math.min(credit, 1) : credit;
    this.#withheld.add(consumer);
    return period.consumer === consumer && this.#unsettled === 0 ? Math.min(credit, 1) : 0;
  }

  /**
   * Decides whether a job may be delivered now. A job suspected of crashing consumers must run alone,
   * so it may have to wait. Call this only if `limit()` has returned more than 0 for the consumer.
   * @returns one of:
   * - "deliver": deliver the job, and call `settle` when it is acknowledged or its consumer closes;
   * - "decline": the job cannot be delivered yet, and the caller keeps it;
   * - "set-aside": this object has taken the job, and requeues it later.
   */
  admit(consumer: IsolatedConsumer, job: ReceivedJob): "deliver" | "decline" | "set-aside" {
    if (this.#separation !== undefined && job.location.deliveryCount > 1) {
      const known = this.#suspects.find(consumer.loop.groupId, job.location);
      const mayWait = !consumer.followsKeys || job.record.key === null;
      if (mayWait && this.#separation.setAside(consumer.loop.held, job.location, known)) return "set-aside";
      this.#separation.deliver(job.location, known);
    }
    const suspect = this.#isDisabled ? undefined : this.#suspectOf(consumer, job.location);
    this.#limitedToOneJob = suspect && consumer;
    if (suspect === undefined) {
      // Every suspect has run alone. They start again when the timer fires, and must find the consumer idle.
      if (this.#setAside.size > 0) return "decline";
      this.#endPeriod();
    } else if (this.#unsettled > 0) {
      this.#startPeriod(consumer, Math.min(suspect.isolationMs, rotationMs), undefined);
      return "decline";
    } else if (suspect.hasRunAlone) {
      this.#setAside.set(job.location, suspect);
      this.#startPeriod(consumer, isolationMsMin, undefined);
      return "set-aside";
    } else {
      const isCleared = suspect.crashes[0]?.isExplained;
      this.#startPeriod(consumer, isCleared ? isolationMsMin : suspect.isolationMs, {
        suspect,
        location: job.location,
      });
    }
    this.#unsettled += 1;
    this.#currentCrash = undefined;
    return "deliver";
  }

  /**
   * Records that a job was acknowledged, or that its consumer closed without an ack. Call it exactly
   * once per delivered job.
   * @returns the ack type to send to the leader.
   */
  settle(consumer: IsolatedConsumer, location: HeldJob, end: DeliveryEnd): NodeAckType {
    const ackType = end === "abandon" ? this.#abandon(consumer, location) : end;
    if (end !== "abandon" && end !== "return" && location.deliveryCount >= Math.min(2, consumer.suspectFrom))
      this.#suspects.delete(consumer.loop.groupId, location);
    this.#separation?.settle(location);
    invariant(this.#unsettled > 0, "each admitted delivery ends only once");
    this.#unsettled -= 1;
    if (this.#unsettled > 0) return ackType;
    if (this.#period?.running !== undefined) this.#endPeriod();
    else this.#period?.consumer.wake();
    return ackType;
  }

  /**
   * Removes a consumer that wants no more jobs, and requeues the suspects that were withheld from it. The
   * consumer may still acknowledge the jobs that it has.
   */
  leave(consumer: IsolatedConsumer): void {
    this.#separation?.giveBack();
    this.#withheld.delete(consumer);
    if (this.#limitedToOneJob === consumer) this.#limitedToOneJob = undefined;
    if (this.#period?.consumer === consumer) this.#endPeriod();
  }

  #suspectOf({ loop, suspectFrom }: IsolatedConsumer, location: HeldJob): Suspect | undefined {
    if (location.deliveryCount < suspectFrom) return undefined;
    // With a limit of one delivery, there is no earlier one to learn from.
    return this.#suspects.find(loop.groupId, location) ?? (suspectFrom === 1 ? new Suspect() : undefined);
  }

  #abandon({ loop, deliveryLimit, suspectFrom }: IsolatedConsumer, location: HeldJob): NodeAckType {
    if (loop.held.abandonment === "interrupt") return "interrupt";
    if (this.#currentCrash === undefined) {
      const crash = { isExplained: false };
      this.#currentCrash = { crash, wasAlone: this.#unsettled === 1, blamed: this.#separation?.crashed(crash) };
    }
    const { crash, wasAlone, blamed } = this.#currentCrash;
    const isLast = location.deliveryCount >= deliveryLimit;
    const suspect = isLast ? this.#suspects.find(loop.groupId, location) : undefined;
    const isCause = wasAlone || (suspect !== undefined && suspect === blamed);
    if (isLast && (isCause || this.#crashesInBatches(suspect))) {
      if (isCause) for (const each of [crash, ...(suspect?.crashes ?? [])]) each.isExplained = true;
      this.#suspects.delete(loop.groupId, location);
      return "release";
    }
    // A separated suspect must get other neighbours next time, so these are remembered too.
    if (location.deliveryCount + 1 >= suspectFrom || this.#separation !== undefined)
      this.#suspects.add(loop.groupId, location, crash);
    return isLast ? "return" : "release";
  }

  /**
   * Handles a consumer that survived having a job alone, but crashed soon after it got more jobs. That
   * job may still be the cause, since some consumers start work only on a full batch, so this counts
   * the crash against it. Call it once per job that the consumer left unacknowledged.
   * @returns whether the job has had `batchCrashesMax` such crashes, and so gets no more deliveries
   *   beyond its limit.
   */
  #crashesInBatches(suspect: Suspect | undefined): boolean {
    const lastTimeout = this.#lastTimeout;
    if (suspect === undefined || suspect !== lastTimeout?.suspect) return false;
    const sinceMs = Math.max(lastTimeout.atMs, this.#separation?.widenedMs ?? lastTimeout.atMs);
    if (this.#clock.monotonicMs() > sinceMs + lastTimeout.forMs) return false;
    suspect.batchCrashes += 1;
    return suspect.batchCrashes >= batchCrashesMax;
  }

  #startPeriod(consumer: IsolatedConsumer, durationMs: number, running: IsolationPeriod["running"]): void {
    this.#period?.timer.cancel();
    this.#withheld.add(consumer);
    const timer = this.#clock.setTimer(durationMs, () => {
      this.#isDisabled = this.#unsettled > 0;
      this.#limitedToOneJob = undefined;
      if (running !== undefined && durationMs >= rotationMs)
        this.#lastTimeout = { suspect: running.suspect, atMs: this.#clock.monotonicMs(), forMs: durationMs / 2 };
      if (this.#isDisabled && (!consumer.keepsOrder || durationMs >= rotationMs)) {
        this.#separation = new Separation(this.#clock, Math.min(durationMs / 4, isolationMsMin));
        if (running !== undefined) this.#separation.deliver(running.location, running.suspect);
      }
      if (running !== undefined) running.suspect.isolationTimedOut();
      else for (const suspect of this.#setAside.values()) suspect.hasRunAlone = false;
      this.#endPeriod();
    });
    this.#period = { consumer, timer, running };
  }

  #endPeriod(): void {
    const period = this.#period;
    if (period === undefined) return;
    this.#period = undefined;
    period.timer.cancel();
    for (const location of this.#setAside.keys()) period.consumer.loop.held.settle(location, "return");
    this.#setAside.clear();
    for (const consumer of this.#withheld) consumer.wake();
    this.#withheld.clear();
  }
}

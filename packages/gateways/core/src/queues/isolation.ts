// Keeps a job that kills its consumer from using up its neighbours' last deliveries.
//
// The node cannot tell which of a closed consumer's jobs was the cause, so it counts a last delivery only if the
// consumer held nothing else. To get there, it delivers a suspect alone. That lasts a bounded time, because a
// consumer may need more jobs before it acknowledges any. If it crashes only on such a batch, separation.ts looks
// for the cause. Where that cannot tell the jobs apart either, in the end the limit applies to each.

import type { Clock, Timer } from "@varve/runtime";
import type { Verdict } from "./contract.ts";
import type { Ending, HeldJob, ReceivedJob } from "./held-job.ts";
import { batchCrashesMax, isolationMsMin, rotationMs } from "./limits.ts";
import type { QueueLoop } from "./queue-loop.ts";
import { Separation } from "./separation.ts";
import { type Crash, Suspect, type Suspects } from "./suspects.ts";

/** "abandon" is for a job that its consumer still held when it closed. */
export type DeliveryEnd = Verdict | "abandon";

export interface IsolatedConsumer {
  readonly loop: Pick<QueueLoop, "groupId" | "held">;
  /** The deliveries that its queue allows a job. May be Infinity. */
  readonly deliveryLimit: number;
  /** The delivery count from which an abandoned job is a suspect. At most `deliveryLimit`. */
  readonly suspectFrom: number;
  /** The consumer relies on the queue's order, so later jobs overtake suspects only once these take turns. */
  readonly keepsOrder?: boolean;
  /** The consumer gets several jobs of one key, so setting one of them aside would reorder the key. */
  readonly followsKeys?: boolean;
  wake(): void;
}

/** The time in which a consumer waits for a suspect, or runs it, and no other job is delivered. */
interface Turn {
  readonly consumer: IsolatedConsumer;
  readonly timer: Timer;
  /** Undefined until it is delivered. */
  readonly running: { readonly suspect: Suspect; readonly location: HeldJob } | undefined;
}

/** Covers consumers that crash together. */
export class Isolation {
  readonly #clock: Clock;
  readonly #suspects: Suspects;
  #unsettled = 0;
  #turn: Turn | undefined;
  /** Suspects that the node keeps locked during the turn, so that it can take those behind them. */
  readonly #setAside = new Map<HeldJob, Suspect>();
  /** The consumers that must be woken when the turn ends. */
  readonly #withheld = new Set<IsolatedConsumer>();
  /** Its last job was a suspect. More may follow, so the loop locks one job at a time for it. */
  #cautious: IsolatedConsumer | undefined;
  /** A turn has timed out, so the client runs long jobs or acknowledges in batches. It gets no further turn. */
  #isLifted = false;
  /** The suspect whose long turn timed out, when, and for how long a crash is due to the jobs that followed. */
  #outlasted: { readonly suspect: Suspect; readonly atMs: number; readonly forMs: number } | undefined;
  /** Takes over when a turn times out. */
  #separation: Separation | undefined;
  /** The crash whose jobs are being abandoned. */
  #closing: { readonly crash: Crash; readonly wasAlone: boolean; readonly blamed: Suspect | undefined } | undefined;

  constructor(clock: Clock, suspects: Suspects) {
    this.#clock = clock;
    this.#suspects = suspects;
  }

  /** The part of the consumer's credit that it may use now. */
  limit(consumer: IsolatedConsumer, credit: number): number {
    this.#separation?.noteCredit(consumer.loop.held, credit);
    const turn = this.#turn;
    if (turn === undefined) return this.#cautious === consumer ? Math.min(credit, 1) : credit;
    this.#withheld.add(consumer);
    return turn.consumer === consumer && this.#unsettled === 0 ? Math.min(credit, 1) : 0;
  }

  /**
   * Decides on a job for which `limit` has left credit.
   * @returns "deliver", after which `settle` must follow; "decline" if the job stays with the loop; or "set-aside" if
   * this call has taken it over.
   */
  admit(consumer: IsolatedConsumer, job: ReceivedJob): "deliver" | "decline" | "set-aside" {
    if (this.#separation !== undefined && job.location.deliveryCount > 1) {
      const known = this.#suspects.find(consumer.loop.groupId, job.location);
      const mayWait = !consumer.followsKeys || job.record.key === null;
      if (mayWait && this.#separation.setAside(consumer.loop.held, job.location, known)) return "set-aside";
      this.#separation.deliver(job.location, known);
    }
    const suspect = this.#isLifted ? undefined : this.#suspectOf(consumer, job.location);
    this.#cautious = suspect && consumer;
    if (suspect === undefined) {
      // Every suspect has had its turn. They start again when the timer fires, and must find the consumer idle.
      if (this.#setAside.size > 0) return "decline";
      this.#endTurn();
    } else if (this.#unsettled > 0) {
      this.#startTurn(consumer, Math.min(suspect.isolationMs, rotationMs), undefined);
      return "decline";
    } else if (suspect.hasHadTurn) {
      this.#setAside.set(job.location, suspect);
      this.#startTurn(consumer, isolationMsMin, undefined);
      return "set-aside";
    } else {
      const isCleared = suspect.crashes[0]?.isExplained;
      this.#startTurn(consumer, isCleared ? isolationMsMin : suspect.isolationMs, { suspect, location: job.location });
    }
    this.#unsettled += 1;
    this.#closing = undefined;
    return "deliver";
  }

  /** Call once for each delivered job. @returns the verdict to store. */
  settle(consumer: IsolatedConsumer, location: HeldJob, end: DeliveryEnd): Ending {
    const verdict = end === "abandon" ? this.#abandon(consumer, location) : end;
    if (end !== "abandon" && end !== "return" && location.deliveryCount >= Math.min(2, consumer.suspectFrom))
      this.#suspects.delete(consumer.loop.groupId, location);
    this.#separation?.settle(location);
    this.#unsettled -= 1;
    if (this.#unsettled > 0) return verdict;
    if (this.#turn?.running !== undefined) this.#endTurn();
    else this.#turn?.consumer.wake();
    return verdict;
  }

  /** The consumer takes no more jobs. It may still settle those that it has. */
  leave(consumer: IsolatedConsumer): void {
    this.#separation?.giveBack();
    this.#withheld.delete(consumer);
    if (this.#cautious === consumer) this.#cautious = undefined;
    if (this.#turn?.consumer === consumer) this.#endTurn();
  }

  #suspectOf({ loop, suspectFrom }: IsolatedConsumer, location: HeldJob): Suspect | undefined {
    if (location.deliveryCount < suspectFrom) return undefined;
    // With a limit of one delivery, there is no earlier one to learn from.
    return this.#suspects.find(loop.groupId, location) ?? (suspectFrom === 1 ? new Suspect() : undefined);
  }

  #abandon({ loop, deliveryLimit, suspectFrom }: IsolatedConsumer, location: HeldJob): Ending {
    if (loop.held.abandonment === "interrupt") return "interrupt";
    if (this.#closing === undefined) {
      const crash = { isExplained: false };
      this.#closing = { crash, wasAlone: this.#unsettled === 1, blamed: this.#separation?.crashed(crash) };
    }
    const { crash, wasAlone, blamed } = this.#closing;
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

  /** Call once for each abandoned job. */
  #crashesInBatches(suspect: Suspect | undefined): boolean {
    const outlasted = this.#outlasted;
    if (suspect === undefined || suspect !== outlasted?.suspect) return false;
    const sinceMs = Math.max(outlasted.atMs, this.#separation?.widenedMs ?? outlasted.atMs);
    if (this.#clock.monotonicMs() > sinceMs + outlasted.forMs) return false;
    suspect.batchCrashes += 1;
    return suspect.batchCrashes >= batchCrashesMax;
  }

  #startTurn(consumer: IsolatedConsumer, durationMs: number, running: Turn["running"]): void {
    this.#turn?.timer.cancel();
    this.#withheld.add(consumer);
    const timer = this.#clock.setTimer(durationMs, () => {
      this.#isLifted = this.#unsettled > 0;
      this.#cautious = undefined;
      if (running !== undefined && durationMs >= rotationMs)
        this.#outlasted = { suspect: running.suspect, atMs: this.#clock.monotonicMs(), forMs: durationMs / 2 };
      if (this.#isLifted && (!consumer.keepsOrder || durationMs >= rotationMs)) {
        this.#separation = new Separation(this.#clock, Math.min(durationMs / 4, isolationMsMin));
        if (running !== undefined) this.#separation.deliver(running.location, running.suspect);
      }
      if (running !== undefined) running.suspect.outlastedIsolation();
      else for (const suspect of this.#setAside.values()) suspect.hasHadTurn = false;
      this.#endTurn();
    });
    this.#turn = { consumer, timer, running };
  }

  #endTurn(): void {
    const turn = this.#turn;
    if (turn === undefined) return;
    this.#turn = undefined;
    turn.timer.cancel();
    for (const location of this.#setAside.keys()) turn.consumer.loop.held.settle(location, "return");
    this.#setAside.clear();
    for (const consumer of this.#withheld) consumer.wake();
    this.#withheld.clear();
  }
}

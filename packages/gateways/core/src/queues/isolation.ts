// Keeps a job that kills its consumer from using up its neighbours' last deliveries.
//
// The node cannot tell which of a closed consumer's jobs was the cause, so it counts a last delivery only if the
// consumer held nothing else. To get there, it delivers a suspect alone. That lasts a bounded time, because a
// consumer may need more jobs before it acknowledges any. If it crashes only on such a batch, nothing tells its jobs
// apart, and in the end the limit applies to each.

import type { Clock, Timer } from "@varve/runtime";
import type { Verdict } from "./contract.ts";
import type { HeldJob, ReceivedJob } from "./held-job.ts";
import { batchCrashesMax, isolationMsMin, rotationMs } from "./limits.ts";
import type { QueueLoop } from "./queue-loop.ts";
import { Suspect, type Suspects } from "./suspects.ts";

/** "abandon" is for a job that its consumer still held when it closed. */
export type DeliveryEnd = Verdict | "abandon";

export interface IsolatedConsumer {
  readonly loop: Pick<QueueLoop, "groupId" | "held">;
  /** The deliveries that its queue allows a job. May be Infinity. */
  readonly deliveryLimit: number;
  /** The delivery count from which an abandoned job is a suspect. At most `deliveryLimit`. */
  readonly suspectFrom: number;
  wake(): void;
}

/** The time in which a consumer waits for a suspect, or runs it, and no other job is delivered. */
interface Turn {
  readonly consumer: IsolatedConsumer;
  readonly timer: Timer;
  /** Undefined until it is delivered. */
  readonly running: Suspect | undefined;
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
  /** The suspect whose long turn timed out, and until when a crash is due to the jobs that followed. */
  #outlasted: { readonly suspect: Suspect; readonly untilMs: number } | undefined;
  /** The jobs that are being abandoned were more than one. */
  #hadNeighbours = false;

  constructor(clock: Clock, suspects: Suspects) {
    this.#clock = clock;
    this.#suspects = suspects;
  }

  /** The part of the consumer's credit that it may use now. */
  limit(consumer: IsolatedConsumer, credit: number): number {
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
      this.#startTurn(consumer, suspect.isolationMs, suspect);
    }
    this.#unsettled += 1;
    this.#hadNeighbours = false;
    return "deliver";
  }

  /** Call once for each delivered job. @returns the verdict to store. */
  settle(consumer: IsolatedConsumer, location: HeldJob, end: DeliveryEnd): Verdict {
    const verdict = end === "abandon" ? this.#abandon(consumer, location) : end;
    if (end !== "abandon" && end !== "return" && location.deliveryCount >= consumer.suspectFrom)
      this.#suspects.delete(consumer.loop.groupId, location);
    this.#unsettled -= 1;
    if (this.#unsettled > 0) return verdict;
    if (this.#turn?.running !== undefined) this.#endTurn();
    else this.#turn?.consumer.wake();
    return verdict;
  }

  /** The consumer takes no more jobs. It may still settle those that it has. */
  leave(consumer: IsolatedConsumer): void {
    this.#withheld.delete(consumer);
    if (this.#cautious === consumer) this.#cautious = undefined;
    if (this.#turn?.consumer === consumer) this.#endTurn();
  }

  #suspectOf({ loop, suspectFrom }: IsolatedConsumer, location: HeldJob): Suspect | undefined {
    if (location.deliveryCount < suspectFrom) return undefined;
    // With a limit of one delivery, there is no earlier one to learn from.
    return this.#suspects.find(loop.groupId, location) ?? (suspectFrom === 1 ? new Suspect() : undefined);
  }

  #abandon({ loop, deliveryLimit, suspectFrom }: IsolatedConsumer, location: HeldJob): Verdict {
    this.#hadNeighbours ||= this.#unsettled > 1;
    const isLast = location.deliveryCount >= deliveryLimit;
    if (isLast && (!this.#hadNeighbours || this.#crashesInBatches(this.#suspects.find(loop.groupId, location)))) {
      this.#suspects.delete(loop.groupId, location);
      return "release";
    }
    if (location.deliveryCount + 1 >= suspectFrom) this.#suspects.add(loop.groupId, location);
    return isLast ? "return" : "release";
  }

  /** Call once for each abandoned job. */
  #crashesInBatches(suspect: Suspect | undefined): boolean {
    const outlasted = this.#outlasted;
    if (suspect === undefined || suspect !== outlasted?.suspect || this.#clock.monotonicMs() > outlasted.untilMs)
      return false;
    suspect.batchCrashes += 1;
    return suspect.batchCrashes >= batchCrashesMax;
  }

  #startTurn(consumer: IsolatedConsumer, durationMs: number, running: Suspect | undefined): void {
    this.#turn?.timer.cancel();
    this.#withheld.add(consumer);
    const timer = this.#clock.setTimer(durationMs, () => {
      this.#isLifted = this.#unsettled > 0;
      this.#cautious = undefined;
      if (running !== undefined && durationMs >= rotationMs)
        this.#outlasted = { suspect: running, untilMs: this.#clock.monotonicMs() + durationMs / 2 };
      if (running !== undefined) running.outlastedIsolation();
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

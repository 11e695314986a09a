// Warns of a handler that may be waiting for something which a dropped handler holds, and will never release.

import type { Timer } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import { Job } from "../../log/job-records/job.ts";
import type { Lease } from "../worker/lease.ts";

const warnAfterMs = 10_000;

/** A handler is *dropped* if its delivery has ended while it had open calls. Each worker has one of these objects. */
export class DroppedHandlers {
  readonly #context: ClientContext;
  #hasDropped = false;
  /** The names of the jobs that have had steps. Any other handler may take as long as it likes. */
  readonly #names = new Set<string>();

  constructor(context: ClientContext) {
    this.#context = context;
  }

  noteDelivery(jobName: string, isDropped: boolean): void {
    this.#names.add(jobName);
    this.#hasDropped ||= isDropped;
  }

  /** Call when a handler awaits something other than its steps. Cancel the timer when it goes on. */
  watch(job: Job, jobName: string): Timer {
    return this.#context.ports.clock.setTimer(warnAfterMs, () => {
      if (!this.#hasDropped || !this.#names.has(jobName)) return;
      const problem = `a handler has waited for ${warnAfterMs / 1_000} s outside its steps`;
      const cause = "it may wait for a limiter, lock or connection that a suspended job holds and never releases";
      (Job.lockOf(job) as Lease).owner.warnOnce("held", () => `${problem}; ${cause}, so acquire those inside job.step`);
    });
  }
}

// Warns of a handler that may be waiting for something which a suspended handler holds, and will never release.

import type { Timer } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Job } from "../../log/job-records/job.ts";

const warnAfterMs = 15_000;

/** One for each worker. It warns once. */
export class DroppedHandlers {
  readonly #context: ClientContext;
  #state: "none" | "dropped" | "warned" = "none";

  constructor(context: ClientContext) {
    this.#context = context;
  }

  noteSuspension(): void {
    if (this.#state === "none") this.#state = "dropped";
  }

  /** Call when a handler awaits something other than its steps. Cancel the timer when it goes on. */
  watch(job: Job): Timer | undefined {
    if (this.#state !== "dropped") return undefined;
    return this.#context.ports.clock.setTimer(warnAfterMs, () => {
      if (this.#state === "warned" || job.signal.aborted) return;
      const { topic } = job;
      this.#state = "warned";
      const problem = `a handler has waited for ${warnAfterMs / 1_000} s outside its steps`;
      const cause = "it may wait for a limiter, lock or connection that a suspended job holds and never releases";
      this.#context.warn(`queue ${topic}: ${problem}; ${cause}, so acquire those inside job.step`, { group: topic });
    });
  }
}

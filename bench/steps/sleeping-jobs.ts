// A queue of jobs that sleep for a day unless an event wakes them, and then run one step.

import type { Varve } from "@varve/client";
import { until, withTimeout } from "../versus/polling.ts";

export interface SleepingJobs {
  /** Notifies a job that still sleeps. @returns the milliseconds from the call to the start of its next step. */
  wake(id: number): Promise<number>;
  /** Resolves once the broker counts the woken jobs as accepted, and all others as suspended. */
  whenSettled(): Promise<void>;
}

const dayMs = 86_400_000;
const jobsPerAdd = 1_000;

/** Adds jobs with the ids 0 to `count - 1`, and resolves once all sleep. The worker ends with the client. */
export async function sleepingJobs(varve: Varve, name: string, count: number): Promise<SleepingJobs> {
  const queue = varve.queue(name, { steps: true });
  const onStep = new Map<unknown, (atMs: number) => void>();
  const worker = queue.work(
    {
      async job(job) {
        await job.waitFor("wake", { timeoutMs: dayMs });
        await job.step("next", () => onStep.get(job.data)!(performance.now()));
      },
    },
    { concurrency: 256 },
  );
  await worker.ready();
  for (let from = 0; from < count; from += jobsPerAdd) {
    const ids = Array.from({ length: Math.min(jobsPerAdd, count - from) }, (_, at) => from + at);
    await queue.addBulk(ids.map((id) => ({ name: "job", id: `${id}`, data: id })));
  }
  async function isSettled(): Promise<true> {
    const { accepted, delayed } = await queue.counts();
    if (accepted === onStep.size && delayed === count - onStep.size) return true;
    throw new Error(`${accepted} jobs are accepted and ${delayed} sleep, after ${onStep.size} of ${count} were woken`);
  }
  const whenSettled = () => until("the jobs to sleep", isSettled, { intervalMs: 100, withinMs: 300_000 });
  await whenSettled();
  return {
    whenSettled,
    async wake(id) {
      const step = Promise.withResolvers<number>();
      onStep.set(id, step.resolve);
      const startMs = performance.now();
      await queue.job(`${id}`).notify("wake");
      return (await withTimeout("a notified job", step.promise)) - startMs;
    },
  };
}

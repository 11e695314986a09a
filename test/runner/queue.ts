// Feeds the machine's cores from one queue of jobs, longest first.
//
// Tests on real time often wait, so they alone would leave the cores idle; but too many of them at once make each
// other's timeouts expire. They therefore share a fixed capacity, and simulated jobs, which run at a low priority,
// take the CPU time that is left.

import type { Load } from "./stage.ts";

export interface Queued {
  readonly stage: { readonly load: Load; readonly weight?: number };
  readonly seconds: number;
}

/** How much of its pool's capacity a running job takes. */
const weights: Readonly<Record<Load, number>> = { processes: 1.5, "real-time": 1, simulated: 1 };

/** Resolves with the result of `run` for each job, in the order in which they ended. */
export async function runQueue<Job extends Queued, Result>(
  jobs: readonly Job[],
  cores: number,
  run: (job: Job) => Promise<Result>,
): Promise<readonly Result[]> {
  const queue = jobs.toSorted((a, b) => b.seconds - a.seconds);
  const results: Result[] = [];
  const isSimulated = (job: Job) => job.stage.load === "simulated";

  /** No job overtakes another of its pool, or light jobs would keep a heavy one waiting until the end. */
  async function drain(pool: readonly Job[], capacity: number): Promise<void> {
    const running = new Set<Promise<void>>();
    let free = capacity;
    for (const job of pool) {
      const weight = job.stage.weight ?? weights[job.stage.load];
      while (free < weight) await Promise.race(running);
      free -= weight;
      const ended = run(job).then((result) => {
        results.push(result);
        running.delete(ended);
        free += weight;
      });
      running.add(ended);
    }
    await Promise.all(running);
  }

  const onRealTime = queue.filter((job) => !isSimulated(job));
  await Promise.all([drain(onRealTime, cores + 1), drain(queue.filter(isSimulated), cores)]);
  return results;
}

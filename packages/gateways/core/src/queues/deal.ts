// Shares the jobs of one take among the callers that wait for them.

import type { TakenJob } from "@varve/client";
import { subjectOfBytes } from "@varve/model";

export interface Deal {
  /** One per limit. */
  readonly hands: readonly TakenJob[][];
  /** For the queue. With the job of a key, it has all later ones of that key. */
  readonly rest: readonly TakenJob[];
}

/**
 * Serves the earlier callers first.
 * @param hasRuns the take may hold several jobs of a key, which must not run side by side.
 */
export function deal(jobs: readonly TakenJob[], limits: readonly number[], hasRuns: boolean): Deal {
  if (!hasRuns) {
    let end = 0;
    const hands = limits.map((limit) => {
      end += limit;
      return jobs.slice(end - limit, end);
    });
    return { hands, rest: jobs.slice(end) };
  }
  const hands = limits.map((): TakenJob[] => []);
  const rest: TakenJob[] = [];
  const spareOf = (at: number) => limits[at]! - hands[at]!.length;
  let first = 0;
  for (const run of Map.groupBy(jobs, runOf).values()) {
    while (first < limits.length && spareOf(first) === 0) first += 1;
    let best = first;
    for (let at = first + 1; at < limits.length && spareOf(best) < run.length; at += 1)
      if (spareOf(at) > spareOf(best)) best = at;
    const count = best < limits.length ? spareOf(best) : 0;
    hands[best]?.push(...run.slice(0, count));
    rest.push(...run.slice(count));
  }
  return { hands, rest };
}

function runOf(job: TakenJob): unknown {
  const { key } = job.record;
  return key === null ? job : `${job.location.partition} ${subjectOfBytes(key)}`;
}

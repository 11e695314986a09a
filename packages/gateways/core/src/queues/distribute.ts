// Distributes the jobs of one acquire among the polls that wait for them.

import type { TakenJob } from "@varve/client";
import { subjectOfBytes } from "@varve/model";

export interface Distribution {
  /** The jobs for each waiting caller, in the order of the callers' limits. */
  readonly shares: readonly TakenJob[][];
  /**
   * The jobs that fit no caller and go back to the queue. To keep key order, they include all later jobs of
   * their keys.
   */
  readonly rest: readonly TakenJob[];
}

/**
 * Distributes jobs among waiting callers, the earliest caller first.
 * @param limits the most jobs that each caller accepts.
 * @param hasRuns whether several jobs may share a key. Such jobs must run in order, so only one caller gets
 *   any.
 */
export function distribute(jobs: readonly TakenJob[], limits: readonly number[], hasRuns: boolean): Distribution {
  if (!hasRuns) {
    let end = 0;
    const shares = limits.map((limit) => {
      end += limit;
      return jobs.slice(end - limit, end);
    });
    return { shares, rest: jobs.slice(end) };
  }
  const shares = limits.map((): TakenJob[] => []);
  const rest: TakenJob[] = [];
  const spareOf = (at: number) => limits[at]! - shares[at]!.length;
  let first = 0;
  for (const run of Map.groupBy(jobs, runOf).values()) {
    while (first < limits.length && spareOf(first) === 0) first += 1;
    let best = first;
    for (let at = first + 1; at < limits.length && spareOf(best) < run.length; at += 1)
      if (spareOf(at) > spareOf(best)) best = at;
    const count = best < limits.length ? spareOf(best) : 0;
    shares[best]?.push(...run.slice(0, count));
    rest.push(...run.slice(count));
  }
  return { shares, rest };
}

function runOf(job: TakenJob): unknown {
  const { key } = job.record;
  return key === null ? job : `${job.location.partition} ${subjectOfBytes(key)}`;
}

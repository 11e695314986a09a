// Distributes the jobs of one acquire among the polls that wait for them.

import type { TakenJob } from "@varve/client";
import { subjectOfBytes } from "@varve/model";

export interface Distribution {
  /** The jobs assigned to each waiting long poll, oldest poll first. */
  readonly shares: readonly TakenJob[][];
  /**
   * The jobs that exceed the waiting polls' limits, and go back to the queue. To keep key order, they
   * include all later jobs of their keys.
   */
  readonly rest: readonly TakenJob[];
}

/**
 * Splits the jobs of one response among the waiting long polls, the oldest poll first.
 * @param limits the most jobs that each poll accepts.
 * @param hasRuns whether the response may have several jobs of one key that must run in order. If so,
 *   the jobs of a key are never split between two polls.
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

// A worker's warnings about handlers whose code between steps is not the same in each delivery.

import type { StepDelivery } from "./step-delivery.ts";

export function warnOfLateHandler({ lease }: StepDelivery): void {
  const problem = "awaited something outside a step while it also had a sleep or a wait open";
  const text = () => `the handler of ${lease.name} ${problem}, so that code runs again; move it into job.step`;
  lease.owner.warnOnce("late", text);
}

/** @param made the keys of all calls that the handler has made in this delivery. */
export function warnOfSkippedCall({ lease, log }: StepDelivery, made: ReadonlySet<string>): void {
  for (const [key, { waiting, last }] of log.history.steps) {
    if (made.has(key)) continue;
    const { kind, name } = (waiting ?? last)!;
    const problem = `the handler of ${lease.name} has skipped its earlier ${kind} ${JSON.stringify(name)}`;
    const advice = "a query, timer, limiter or random value outside a step has changed its path; move it into job.step";
    lease.owner.warnOnce("skipped", () => `${problem}. Unless a deploy has changed its steps, ${advice}`);
    return;
  }
}

// Converts a replay's plan to its HTTP form, and back for a run.

import type { PlannedRange, ReplayPlan } from "@varve/replay";
import type { ReplayPlan as PlanBody } from "@varve/rest-api";
import { HttpError } from "../problem.ts";

export function describePlan(plan: ReplayPlan): PlanBody {
  const { id, source, target, fromMs, untilMs, total, matches, repeats, notes } = plan;
  const partitions = plan.partitions.map(({ partition, from, until }) => ({ partition, from, until }));
  const [filter, resolved] = [plan.selection.where, JSON.stringify(plan.resolved)];
  return { id, source, target, filter, fromMs, untilMs, total, matches, repeats, partitions, notes, resolved };
}

/** Returns what binds a run. The replay checks it. */
export function parsePlan({ id, partitions, resolved }: PlanBody): PlannedRange {
  try {
    return { id, status: "new", partitions, resolved: JSON.parse(resolved) };
  } catch {
    throw new HttpError(400, "INVALID_REQUEST", "the plan is malformed", { advice: "Pass it as it was made." });
  }
}

// Converts a replay's plan to its HTTP form, and back for a run.

import { tryParseJson } from "@varve/model";
import type { PlannedRange, ReplayPlan } from "@varve/replay";
import type { ReplayPlan as PlanBody } from "@varve/rest-api";

export function describePlan(plan: ReplayPlan): PlanBody {
  const { id, source, target, fromMs, untilMs, total, matches, repeats, notes } = plan;
  const partitions = plan.partitions.map(({ partition, from, until }) => ({ partition, from, until }));
  const [filter, resolved] = [plan.selection.where, JSON.stringify(plan.resolved)];
  return { id, source, target, filter, fromMs, untilMs, total, matches, repeats, partitions, notes, resolved };
}

/** Returns what binds a run. The replay checks it. */
export function parsePlan({ id, partitions, resolved }: PlanBody): PlannedRange {
  return { id, status: "new", partitions, resolved: tryParseJson(resolved) as PlannedRange["resolved"] };
}

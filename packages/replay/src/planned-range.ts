// The part of a plan that binds a run, and the checks that a run can still keep it. A plan may come from a file or
// an HTTP request, so nothing in it is trusted.

import type { TopicDescription } from "@varve/client";
import type { Context } from "./context.ts";
import { ReplayError } from "./error.ts";
import type { PartitionRange, TopicRange } from "./range.ts";
import { checkSource } from "./source-loss.ts";

/** What a run takes from a `ReplayPlan`. It survives `JSON.stringify`. */
export interface PlannedRange {
  /** Identifies the replay by its selection and target. */
  readonly id: string;
  /** How far earlier runs have taken this replay. Running a finished replay does nothing. */
  readonly status: "new" | "unfinished" | "finished";
  readonly partitions: readonly PartitionRange[];
  /** What else was fixed when the range was resolved, such as the topic's id. Pass it on unchanged. */
  readonly resolved: Omit<TopicRange, "topic" | "partitions">;
}

export function resolvedOf({ topic, partitions, ...resolved }: TopicRange): PlannedRange["resolved"] {
  return resolved;
}

/**
 * Returns a plan's range.
 * @param id that of the replay which is to run.
 * @throws {ReplayError} "invalid" for a malformed plan or another replay's; "outdated-plan" for a recreated topic.
 */
export function rangeOfPlan(plan: PlannedRange, id: string, source: TopicDescription): TopicRange {
  const malformed = new ReplayError("invalid", "the plan is malformed; pass it as it was made");
  if (typeof plan?.id !== "string" || typeof plan.resolved?.topicId !== "string") throw malformed;
  if (!["new", "unfinished", "finished"].includes(plan.status)) throw malformed;
  if (plan.id !== id) throw new ReplayError("invalid", "the plan was made for another source, range, filter or target");
  if (plan.resolved.topicId !== source.topicId)
    throw new ReplayError(
      "outdated-plan",
      `topic ${source.name} is not the one that the plan was made for: it has another id`,
    );
  if (!isWellFormed(plan, source)) throw malformed;
  const partitions = plan.partitions.map(({ partition, from, until }) => ({ partition, from, until }));
  return { ...plan.resolved, topic: source.name, partitions };
}

function isWellFormed({ partitions, resolved }: PlannedRange, source: TopicDescription): boolean {
  const { partitionCount, withheld, originals, timeRange, eras = {}, isolation = "read-committed" } = resolved;
  if (!Number.isInteger(partitionCount) || partitionCount > source.partitions.length) return false;
  if (timeRange !== undefined && ![timeRange?.fromMs, timeRange?.untilMs].every(Number.isSafeInteger)) return false;
  if (Object(eras) !== eras || !["read-committed", "read-uncommitted"].includes(isolation)) return false;
  const isValid = (range: PartitionRange, at: number, all: readonly PartitionRange[]) => {
    const { partition, from, until } = Object(range) as PartitionRange;
    if (![partition, from, until].every(Number.isSafeInteger)) return false;
    return (all[at - 1]?.partition ?? -1) < partition && partition < partitionCount && 0 <= from && from <= until;
  };
  const lists = [partitions, withheld ?? partitions, originals ?? partitions];
  return lists.every((ranges) => Array.isArray(ranges) && ranges.length > 0 && ranges.every(isValid));
}

/**
 * Checks that a replay's checkpoint, which the run would continue, fits the plan.
 * @param saved the checkpoint's range, if there is a checkpoint.
 * @throws {ReplayError} "stale"
 */
export function checkProgress({ status }: PlannedRange, planned: TopicRange, saved: TopicRange | undefined): void {
  if (saved === undefined && status !== "new")
    throw new ReplayError(
      "stale",
      "the plan continues an earlier run, but the state directory has no checkpoint of it",
    );
  const textOf = ({ partitions, timeRange }: TopicRange) =>
    JSON.stringify([
      timeRange?.fromMs,
      timeRange?.untilMs,
      partitions.map(({ partition, from, until }) => [partition, from, until]),
    ]);
  if (saved !== undefined && textOf(saved) !== textOf(planned))
    throw new ReplayError("stale", "an earlier run of this replay has fixed another range than the plan's");
}

/**
 * Checks that the source still has the records of a plan's range.
 * @throws {ReplayError} "outdated-plan"
 */
export async function checkPlannedSource(context: Context, planned: TopicRange): Promise<void> {
  await checkSource(context, planned, planned.partitions).catch((cause: unknown) => {
    if (!(cause instanceof ReplayError)) throw cause;
    const message = `${planned.topic} has lost records of the plan's range, as after a forced promotion or a restore`;
    throw new ReplayError("outdated-plan", message, { cause });
  });
}

// The command-line form of a replay.

import type { ReplayPlan, ReplayRange, ReplayRequest } from "@varve/rest-api";
import { type Command, cliPosition } from "../text/cli.ts";

export function selectionFlags({
  from,
  until,
  handledBy,
  partitions,
  filter,
  skipExpired,
}: ReplayRange): NonNullable<Command["flags"]> {
  const bound = (given: typeof from) => (typeof given === "object" ? `group:${given.group}` : cliPosition(given));
  return {
    from: bound(from),
    until: bound(until),
    "handled-by": handledBy,
    partition: partitions?.join(","),
    where: filter,
    "skip-expired": skipExpired,
  };
}

export function targetName({ to }: ReplayRequest): string {
  return to.topic ?? `group ${to.group}`;
}

/** Builds the CLI command for a replay. Without `--yes`, the command only prints the plan. */
export function replayCommand(spec: ReplayRequest, yes: boolean): Command {
  return {
    path: "replay run",
    args: [spec.topic],
    flags: {
      ...selectionFlags(spec),
      "to-topic": spec.to.topic,
      "to-group": spec.to.group,
      "new-keys": spec.to.newKeys,
      rate: spec.rate,
      speed: spec.speed,
      yes,
    },
  };
}

/** Replaces a request's bounds by its plan's offsets, so that a command selects the same records later. */
export function withPlannedRange(spec: ReplayRequest, plan: ReplayPlan): ReplayRequest {
  const { fromMs, untilMs } = plan;
  const offsets = (end: "from" | "until") => plan.partitions.map((each) => `${each.partition}:${each[end]}`).join(",");
  // Two times select by timestamp, and records with other timestamps may lie between their offsets.
  const isTimeRange = fromMs !== undefined && untilMs !== undefined && spec.handledBy === undefined;
  const times = `timestamp >= ${fromMs} && timestamp < ${untilMs}`;
  const filter = isTimeRange ? `${times}${spec.filter ? ` && (${spec.filter})` : ""}` : spec.filter;
  // Unlike the offsets of the log's start, the start itself leaves out redriven copies of deleted records.
  const isFromStart = (spec.from ?? "start") === "start" && spec.handledBy === undefined;
  const from = isFromStart ? undefined : offsets("from");
  return { ...spec, from, until: offsets("until"), filter, handledBy: undefined, partitions: undefined };
}

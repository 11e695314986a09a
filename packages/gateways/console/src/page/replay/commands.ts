// The command-line form of a replay.

import type { ReplayRange, ReplayRequest } from "@varve/rest-api";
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

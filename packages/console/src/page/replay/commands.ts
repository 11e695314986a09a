// The command-line form of a replay.

import type { ReplaySpec, Selection } from "../api/responses.ts";
import { type Command, cliPosition } from "../text/cli.ts";

export function selectionFlags({ from, until, filter }: Selection): NonNullable<Command["flags"]> {
  return { from: cliPosition(from), until: cliPosition(until), where: filter };
}

/** Without `--yes`, it prints the plan. */
export function replayCommand(spec: ReplaySpec, yes: boolean): Command {
  return { path: "replay run", args: [spec.topic], flags: { ...selectionFlags(spec), "to-topic": spec.to.topic, rate: spec.rate, yes } };
}

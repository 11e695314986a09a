// `varve replay verify`: compares a replay's range with what it wrote, and exits with 7 if they differ.

import { verifyReplay } from "@varve/replay";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { rethrow } from "./errors.ts";
import type { checkpointFlags, reportFlags, stateFlags } from "./flags.ts";
import { printReport } from "./print.ts";
import type { SelectionFlags } from "./selection-flags.ts";
import { plannedSelectionOf, stateDirectoryOf } from "./spec.ts";

export async function run(
  invocation: Invocation<SelectionFlags & typeof checkpointFlags & typeof stateFlags & typeof reportFlags>,
): Promise<number> {
  const { flags, signal } = invocation;
  const { "to-topic": topic, limit } = flags;
  if (topic === undefined)
    throw new UsageError(["--to-topic is required: give the same range, filter and target as for the run"]);
  const spec = {
    ...(await plannedSelectionOf(invocation)),
    to: { topic },
    stateDirectory: stateDirectoryOf(invocation),
  };
  return printReport(
    invocation,
    await withCluster(invocation, (varve) =>
      verifyReplay(varve, spec, { limit, signal, ports: invocation.ports?.replay }),
    ).catch(rethrow),
  );
}

// `varve replay verify`: compares a replay's range with what it wrote, and exits with 7 if they differ.

import { verifyReplay } from "@varve/replay";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { rethrow } from "./errors.ts";
import type { ReplayFlags, reportFlags } from "./flags.ts";
import { printReport } from "./print.ts";
import { sourceSpecOf } from "./spec.ts";

export async function run(invocation: Invocation<ReplayFlags & typeof reportFlags>): Promise<number> {
  const { flags, signal, ports } = invocation;
  const { "to-topic": topic, limit } = flags;
  if (topic === undefined)
    throw new UsageError(["--to-topic is required: give the same range, filter and target as for the run"]);
  const spec = { ...(await sourceSpecOf(invocation)), to: { topic } };
  const options = { limit, signal, ports: ports?.replay };
  const report = await withCluster(invocation, (varve) => verifyReplay(varve, spec, options)).catch(rethrow);
  return printReport(invocation, report);
}

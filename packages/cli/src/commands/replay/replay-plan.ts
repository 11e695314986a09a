// `varve replay plan`: prints what `varve replay run` would do with the same flags.

import { planReplay, type ReplayPlan, type ReplaySpec } from "@varve/replay";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { table } from "../../terminal/table.ts";
import { rethrow } from "./errors.ts";
import type { PlanFlags } from "./flags.ts";
import { planSummary } from "./print.ts";
import { specOf, warnOfRepeatedHeaders } from "./spec.ts";

export async function run(invocation: Invocation<PlanFlags>): Promise<number> {
  await showPlan(invocation, await specOf(invocation));
  return exitCodes.ok.code;
}

export async function showPlan(invocation: Invocation<PlanFlags>, spec: ReplaySpec): Promise<ReplayPlan> {
  const { flags, output, signal, ports } = invocation;
  const options = { signal, ports: ports?.replay, countMatches: flags.count };
  warnOfRepeatedHeaders(invocation);
  const plan = await withCluster(invocation, (varve) => planReplay(varve, spec, options)).catch(rethrow);
  const rows = plan.partitions.map(({ partition, from, until, next }) => [partition, from, until, until - next]);
  if (flags.format === "json") output.json(plan);
  else output.print(`${planSummary(plan)}\n\n${table(["PARTITION", "FROM", "UNTIL", "LEFT"], rows)}`);
  return plan;
}

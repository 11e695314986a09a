// `varve replay plan`: prints what `varve replay run` would do with the same flags.

import { planReplay } from "@varve/replay";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { rethrow } from "./errors.ts";
import type { PlanFlags } from "./flags.ts";
import { printPlan } from "./print.ts";
import { specOf, warnOfRepeatedHeaders } from "./spec.ts";

export async function run(invocation: Invocation<PlanFlags>): Promise<number> {
  const spec = await specOf(invocation);
  warnOfRepeatedHeaders(invocation);
  printPlan(
    invocation,
    await withCluster(invocation, (varve) =>
      planReplay(varve, spec, { signal: invocation.signal, ports: invocation.ports?.replay }),
    ).catch(rethrow),
  );
  return exitCodes.ok.code;
}

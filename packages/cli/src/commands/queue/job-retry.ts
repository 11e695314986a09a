// `varve job retry`: makes a delayed job due now, or redrives its dead letter.

import type { Invocation } from "../../definition/command.ts";
import { type ChangeJobFlags, changeJob } from "./change-job.ts";
import type { restartFlags } from "./flags.ts";

export function run(invocation: Invocation<ChangeJobFlags & typeof restartFlags>): Promise<number> {
  return changeJob(invocation, "retry", { restart: invocation.flags.restart });
}

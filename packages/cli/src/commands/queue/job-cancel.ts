// `varve job cancel`: ends an unfinished job without running it.

import type { Invocation } from "../../definition/command.ts";
import { type ChangeJobFlags, changeJob } from "./change-job.ts";
import type { cancelFlags } from "./flags.ts";

export function run(invocation: Invocation<ChangeJobFlags & typeof cancelFlags>): Promise<number> {
  return changeJob(invocation, "cancel", { force: invocation.flags.force });
}

// `varve job discard`: settles a job's dead letter without running it again.

import type { Invocation } from "../../definition/command.ts";
import { type ChangeJobFlags, changeJob } from "./change-job.ts";

export function run(invocation: Invocation<ChangeJobFlags>): Promise<number> {
  return changeJob(invocation, "discard");
}

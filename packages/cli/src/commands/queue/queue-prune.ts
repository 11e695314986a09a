// `varve queue prune`: deletes unused queues in bulk.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { counted, table } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { pruneFlags, QueueFlags } from "./flags.ts";

export async function run(
  invocation: Invocation<QueueFlags & typeof pruneFlags & typeof changeFlags>,
): Promise<number> {
  const { flags, output, signal } = invocation;
  const dryRun = !isApproved(flags);
  const options = { prefix: flags.prefix, idleMs: flags.idle, withJobs: flags["with-jobs"], dryRun, signal };
  const queues = await withCluster(invocation, ({ admin }) => admin.queues.prune(options));
  if (flags.format === "json") output.json({ dryRun, queues });
  else {
    const rows = queues.map(({ groupId, depth, deadLetterTopic = "-" }) => [groupId, depth, deadLetterTopic]);
    if (rows.length > 0) output.print(table(["QUEUE", "JOBS", "EMPTY TOPIC"], rows));
    output.print(`${dryRun ? "would delete" : "deleted"} ${counted(queues.length, "queue")}`);
  }
  const advice =
    "nothing was deleted; add --yes to delete. Unless it is a queue object, a new worker of such a queue may then get finished jobs again";
  return queues.length === 0 ? 0 : exitOfPlan(invocation, advice);
}

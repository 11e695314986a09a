// `varve queue redrive`: puts dead letters back as new jobs.

import type { Invocation } from "../definition/command.ts";
import type { changeFlags } from "../group/flags.ts";
import type { QueueFlags, redriveFlags } from "../queue/flags.ts";
import { withQueue } from "../queue/with-queue.ts";
import { exitOfPlan, isApproved } from "../terminal/plan.ts";
import { counted, printable } from "../terminal/table.ts";

export async function run(invocation: Invocation<QueueFlags & typeof redriveFlags & typeof changeFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const dryRun = !isApproved(flags);
  const options = { limit: flags.count, skipOrphans: flags["skip-orphans"], dryRun, signal };
  const result = await withQueue(invocation, (queues, groupId) => queues.redrive(groupId, options));
  const { deadLetterTopic, redriven, skipped, orphans, more } = result;
  const parts = [
    `${args[0]}: ${dryRun ? "would redrive" : "redrove"} ${counted(redriven, "job")} from ${deadLetterTopic}`,
    ...(skipped > 0 ? [`ignoring ${counted(skipped, "record")} of other groups`] : []),
    ...(orphans > 0 ? [`skipping ${counted(orphans, "orphan")}`] : []),
  ];
  if (flags.format === "json") output.json({ groupId: args[0], dryRun, ...result });
  else output.print(printable(`${parts.join(", ")}${more ? "; more are left" : ""}`));
  return redriven + orphans === 0 ? 0 : exitOfPlan(invocation, "nothing was redriven; add --yes to redrive");
}

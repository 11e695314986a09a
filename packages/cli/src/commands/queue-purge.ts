// `varve queue purge`: drops a queue's unfinished jobs.

import type { Invocation } from "../definition/command.ts";
import type { changeFlags } from "../group/flags.ts";
import { type QueueFlags, type scopeFlags, scopeOf } from "../queue/flags.ts";
import { totalOf, withQueue } from "../queue/with-queue.ts";
import { exitOfPlan, isApproved } from "../terminal/plan.ts";
import { counted, printable } from "../terminal/table.ts";

export async function run(
  invocation: Invocation<QueueFlags & typeof scopeFlags & typeof changeFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const scope = { ...scopeOf(flags), signal };
  const purged = isApproved(flags);
  const { partitions } = await withQueue(invocation, async (queues, groupId) => {
    const before = await queues.describe(groupId, scope);
    if (purged) await queues.purge(groupId, scope);
    return before;
  });
  const depth = totalOf(partitions, "depth");
  const uncounted = partitions.filter(({ status }) => status === undefined).length;
  const jobs = `${counted(depth, "job")}${uncounted === 0 ? "" : ` and the uncounted jobs of ${counted(uncounted, "partition")}`}`;
  if (flags.format === "json") output.json({ groupId: args[0], purged, depth, partitions });
  else output.print(printable(`${args[0]}: ${purged ? "dropped" : "would drop"} ${jobs}`));
  return exitOfPlan(invocation, "nothing was purged; add --yes to purge");
}

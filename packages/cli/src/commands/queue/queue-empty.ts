// `varve queue empty`: deletes a queue's jobs and dead letters for good.

import type { Invocation } from "../../definition/command.ts";
import { counted, printable } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import { countDropped, emptiedTopics, uncommittedWarning, uncountedWarning } from "./dropped-jobs.ts";
import type { emptyFlags, QueueFlags } from "./flags.ts";
import { withQueue } from "./with-queue.ts";

export async function run(
  invocation: Invocation<QueueFlags & typeof emptyFlags & typeof changeFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const emptied = isApproved(flags);
  const { counts, topics, done, isUnread } = await withQueue(invocation, async (queues, groupId) => {
    const before = await queues.describe(groupId, { signal });
    if (emptied) await queues.empty(groupId, { force: flags.force, signal });
    const describe = () => queues.describe(groupId, { signal });
    // Emptying also drops the jobs of restored topics, in which the queue had no state.
    const warning = uncountedWarning(before);
    if (!emptied && warning !== undefined) invocation.say(warning);
    const { partitions } = emptied && warning !== undefined ? await describe() : before;
    const isUnread = partitions.length > before.partitions.length;
    return {
      ...before,
      topics: emptiedTopics(before),
      isUnread,
      done: emptied ? await countDropped(before, describe) : undefined,
    };
  });
  const { depth, deadLetters = 0 } = counts;
  if (done?.hasUncommitted) invocation.say(uncommittedWarning(args[0]!));
  const records = done?.hasUncommitted ? "all committed records" : "all records";
  const jobs = isUnread ? "the uncounted jobs" : counted(done?.dropped ?? depth, "unfinished job");
  const what = `${jobs}, ${counted(deadLetters, "dead letter")} and ${records} of ${topics.join(", ") || "no topic"}`;
  if (flags.format === "json") output.json({ groupId: args[0], emptied, depth, deadLetters, topics });
  else output.print(printable(`${args[0]}: ${emptied ? "dropped" : "would drop"} ${what}`));
  return exitOfPlan(invocation, "nothing was deleted; add --yes to empty the queue");
}

// `varve queue rm`: deletes a queue, or with --topic only its progress in those topics.

import { ClusterError } from "@varve/client";
import type { Invocation } from "../../definition/command.ts";
import { counted, printable } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import { type QueueFlags, type removeFlags, scopeOf, type topicFlags } from "./flags.ts";
import { withQueue } from "./with-queue.ts";

export async function run(
  invocation: Invocation<QueueFlags & typeof topicFlags & typeof removeFlags & typeof changeFlags>,
): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const { topics } = scopeOf(flags);
  const deleted = isApproved(flags);
  const depth = await withQueue(invocation, async (queues, groupId) => {
    const { members, counts } = await queues.describe(groupId, { topics, signal });
    if (topics === undefined && members.length > 0) {
      throw new ClusterError("NON_EMPTY_GROUP", printable(`queue ${groupId} has ${counted(members.length, "worker")}`));
    }
    // An unavailable catalog must not prevent the deletion.
    const gateway = await queues.gateway(groupId, { signal }).catch(() => undefined);
    if (gateway !== undefined) {
      const effect = "which will create it again and deliver all that its topic retains, even acknowledged messages";
      say(
        printable(
          `varve: warning: queue ${groupId} is in use by the ${gateway} gateway, ${effect}; to empty it, use varve queue purge`,
        ),
      );
    }
    if (deleted) await queues.delete(groupId, { topics, force: flags.force, signal });
    return counts.depth;
  });
  const what = topics === undefined ? args[0] : `${args[0]}: the progress in ${topics.join(", ")}`;
  if (flags.format === "json") output.json({ groupId: args[0], deleted, topics, depth });
  else
    output.print(
      printable(`${what} ${deleted ? "deleted" : "would be deleted"} with ${counted(depth, "unfinished job")}`),
    );
  return exitOfPlan(
    invocation,
    "nothing was deleted; add --yes to delete. Unless it is a queue object, a new worker may then get finished jobs again",
  );
}

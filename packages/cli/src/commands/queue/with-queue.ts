// Connects a `varve queue` command, and explains a group id that names no queue.

import { type Admin, ClusterError, type QueueAdmin } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import { printable } from "../../terminal/table.ts";
import type { QueueFlags } from "./flags.ts";

const shownQueuesMax = 10;

/**
 * Connects, and runs `work` on the queue that the command's first argument names. Adds advice if no such queue
 * exists.
 */
export function withQueue<T>(
  invocation: Invocation<QueueFlags>,
  work: (queues: QueueAdmin, groupId: string, admin: Admin) => Promise<T>,
): Promise<T> {
  const groupId = invocation.args[0]!;
  return withCluster(invocation, async ({ admin }) => {
    try {
      return await work(admin.queues, groupId, admin);
    } catch (error) {
      if (!(error instanceof ClusterError && error.code === "GROUP_ID_NOT_FOUND")) throw error;
      const help = printable(await adviceOn(admin, groupId, invocation.signal));
      throw new CommandError("notFound", printable(`there is no queue ${groupId}`), { cause: error, help });
    }
  });
}

async function adviceOn({ groups, queues }: Admin, groupId: string, signal: AbortSignal): Promise<string> {
  const [group, listed] = await Promise.allSettled([groups.list({ signal }), queues.list({ signal })]);
  if (group.status === "fulfilled" && group.value.some((each) => each.groupId === groupId))
    return "It is a consumer group; use `varve group`. For its dead letters, add --dead-letter-topic.";
  const ids = listed.status === "fulfilled" ? listed.value.map((each) => each.groupId) : [];
  if (ids.length === 0 || ids.length > shownQueuesMax)
    return "A queue is named by its workers' group, not by its topic. `varve queue ls` lists the queues.";
  return `A queue is named by its workers' group: ${ids.join(", ")}.`;
}

// `varve queue ls`: lists the queues.

import { withCluster } from "../cluster/connection.ts";
import type { Invocation } from "../definition/command.ts";
import type { QueueFlags } from "../queue/flags.ts";
import { table } from "../terminal/table.ts";

export async function run(invocation: Invocation<QueueFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const queues = await withCluster(invocation, ({ admin }) => admin.queues.list({ signal }));
  const rows = queues.map(({ groupId, memberCount }) => [groupId, memberCount]);
  if (flags.format === "json") output.json(queues);
  else if (queues.length === 0) say("no queues; the first worker of a group creates its queue");
  else output.print(table(["QUEUE", "WORKERS"], rows));
  return 0;
}

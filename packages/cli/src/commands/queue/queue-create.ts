// `varve queue create`: creates a queue ahead of its workers.

import type { Invocation } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import type { createFlags, QueueFlags } from "./flags.ts";
import { withQueue } from "./with-queue.ts";

export async function run(invocation: Invocation<QueueFlags & typeof createFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const topics = args.slice(1);
  await withQueue(invocation, (queues, groupId) => queues.create(groupId, { topics, from: flags.from, signal }));
  if (flags.format === "json") output.json({ groupId: args[0], topics });
  else output.print(printable(`${args[0]} reads ${topics.join(", ")}`));
  return 0;
}

// `varve queue pause`: delivers no jobs until the queue is resumed.

import type { Invocation } from "../definition/command.ts";
import type { QueueFlags } from "../queue/flags.ts";
import { withQueue } from "../queue/with-queue.ts";
import { printable } from "../terminal/table.ts";

export async function run(invocation: Invocation<QueueFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  await withQueue(invocation, (queues, groupId) => queues.pause(groupId, { signal }));
  if (flags.format === "json") output.json({ groupId: args[0], isPaused: true });
  else output.print(printable(`${args[0]} is paused; running jobs finish, and new ones wait`));
  return 0;
}

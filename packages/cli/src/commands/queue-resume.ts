// `varve queue resume`: delivers a paused queue's jobs again.

import type { Invocation } from "../definition/command.ts";
import type { QueueFlags } from "../queue/flags.ts";
import { withQueue } from "../queue/with-queue.ts";
import { printable } from "../terminal/table.ts";

export async function run(invocation: Invocation<QueueFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  await withQueue(invocation, (queues, groupId) => queues.resume(groupId, { signal }));
  if (flags.format === "json") output.json({ groupId: args[0], isPaused: false });
  else output.print(printable(`${args[0]} delivers jobs`));
  return 0;
}

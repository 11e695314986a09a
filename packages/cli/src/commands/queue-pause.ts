// `varve queue pause` and `varve queue resume`.

import type { Invocation } from "../definition/command.ts";
import type { QueueFlags } from "../queue/flags.ts";
import { withQueue } from "../queue/with-queue.ts";
import { printable } from "../terminal/table.ts";

export function pause(invocation: Invocation<QueueFlags>): Promise<number> {
  return change(invocation, "pause", "is paused; running jobs finish, and new ones wait");
}

export function resume(invocation: Invocation<QueueFlags>): Promise<number> {
  return change(invocation, "resume", "delivers jobs");
}

async function change(invocation: Invocation<QueueFlags>, action: "pause" | "resume", effect: string): Promise<number> {
  const { args, flags, output, signal } = invocation;
  await withQueue(invocation, (queues, groupId) => queues[action](groupId, { signal }));
  if (flags.format === "json") output.json({ groupId: args[0], isPaused: action === "pause" });
  else output.print(printable(`${args[0]} ${effect}`));
  return 0;
}

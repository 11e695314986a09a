// `varve queue resume`: delivers a paused queue's jobs again.

import type { Invocation } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import type { keyFlags, QueueFlags } from "./flags.ts";
import { withQueue } from "./with-queue.ts";

export async function run(invocation: Invocation<QueueFlags & typeof keyFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const { key } = flags;
  const what = key === undefined ? args[0] : `key ${key} of ${args[0]}`;
  await withQueue(invocation, (queues, groupId) =>
    key === undefined ? queues.resume(groupId, { signal }) : queues.resumeKey(groupId, key, { signal }),
  );
  if (flags.format === "json") output.json({ groupId: args[0], key, isPaused: false });
  else output.print(printable(`${what} delivers jobs`));
  return 0;
}

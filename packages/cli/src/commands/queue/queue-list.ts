// `varve queue ls`: lists the queues with their depth and their failures.

import type { ListedQueue } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { grouped, table } from "../../terminal/table.ts";
import type { QueueFlags } from "./flags.ts";

export async function run(invocation: Invocation<QueueFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const queues = await withCluster(invocation, ({ admin }) => admin.queues.list({ counts: true, signal }));
  const rows = queues.map(rowOf);
  if (flags.format === "json") output.json(queues);
  else if (queues.length === 0) say("no queues; the first worker of a group creates its queue");
  else output.print(table(["QUEUE", "WORKERS", "STATE", "DEPTH", "DEAD LETTERS", "ACCEPTED", "FAILED"], rows));
  return 0;
}

function rowOf({ groupId, memberCount, counts, isPaused, rateLimit }: ListedQueue): readonly (string | number)[] {
  if (counts === undefined) return [groupId, memberCount, "-", "-", "-", "-", "-"];
  const { isComplete, depth, deadLetters, isDeadLettersExact, accepted, failedDeliveries } = counts;
  const sum = (total: number) => (isComplete ? total : "-");
  const letters = deadLetters === undefined ? "-" : isDeadLettersExact ? deadLetters : `<=${grouped(deadLetters)}`;
  // A rate limit can delay only jobs that are due, and only while a worker asks for them.
  const isLimited = rateLimit !== undefined && memberCount > 0 && depth > counts.locked + counts.delayed;
  const state = isPaused ? "paused" : isLimited ? "rate-limited" : "active";
  return [groupId, memberCount, state, sum(depth), letters, sum(accepted), sum(failedDeliveries)];
}

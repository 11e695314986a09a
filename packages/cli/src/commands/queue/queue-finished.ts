// `varve queue finished`: lists the latest finished jobs.

import type { Invocation } from "../../definition/command.ts";
import { age } from "../../terminal/age.ts";
import { cell, grouped, table } from "../../terminal/table.ts";
import { type peekFlags, type QueueFlags, type scopeFlags, scopeOf } from "./flags.ts";
import { jsonOf } from "./queue-peek.ts";
import { withQueue } from "./with-queue.ts";

export async function run(
  invocation: Invocation<QueueFlags & Pick<typeof peekFlags, "count"> & typeof scopeFlags>,
): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const options = { ...scopeOf(flags), limit: flags.count, signal };
  const jobs = await withQueue(invocation, (queues, groupId) => queues.finished(groupId, options));
  const rows = jobs.map(({ record, name, id, state, deliveryCount, durationMs, endTimeMs }) => [
    `${record.topic}:${record.partition}:${record.offset}`,
    cell(name),
    cell(id),
    state,
    deliveryCount,
    durationMs === undefined ? "-" : `${grouped(durationMs)} ms`,
    `${age(Math.max(0, Date.now() - endTimeMs))} ago`,
  ]);
  if (flags.format === "json") output.json(jobs.map(jsonOf));
  else if (jobs.length === 0) say("no finished jobs; a queue lists as many as its setting share.history.jobs");
  else output.print(table(["AT", "NAME", "ID", "STATE", "DELIVERIES", "DURATION", "ENDED"], rows));
  return 0;
}

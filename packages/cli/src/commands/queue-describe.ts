// `varve queue desc`: shows a queue's partitions, workers and settings.

import type { QueueDetails } from "@varve/client";
import type { Invocation } from "../definition/command.ts";
import { exitCodes } from "../process/exit-codes.ts";
import type { QueueFlags } from "../queue/flags.ts";
import { totalOf, withQueue } from "../queue/with-queue.ts";
import { age } from "../terminal/age.ts";
import type { Output } from "../terminal/output.ts";
import { counted, grouped, printable, table } from "../terminal/table.ts";

export async function run(invocation: Invocation<QueueFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const queue = await withQueue(invocation, (queues, groupId) => queues.describe(groupId, { signal }));
  const failed = queue.partitions.filter(({ error }) => error !== undefined);
  if (flags.format === "json") output.json({ ...queue, depth: totalOf(queue.partitions, "depth") });
  else {
    print(queue, output);
    await output.flush();
    for (const { topic, partition, error } of failed) say(printable(`varve: ${topic}-${partition} is not counted: ${error!.message}`));
  }
  return exitCodes[failed.length === 0 ? "ok" : "partial"].code;
}

function print({ groupId, config, members, partitions }: QueueDetails, output: Output): void {
  const states = `${grouped(totalOf(partitions, "locked"))} locked, ${grouped(totalOf(partitions, "delayed"))} delayed`;
  output.print(printable(`${groupId}  ${counted(totalOf(partitions, "depth"), "job")} (${states}), ${counted(members.length, "worker")}`));
  const section = (heads: readonly string[], rows: readonly (readonly (string | number)[])[]) => {
    if (rows.length > 0) output.print(`\n${table(heads, rows)}`);
  };
  section(
    ["TOPIC", "PARTITION", "START", "DEPTH", "LOCKED", "DELAYED", "OLDEST"],
    partitions.map(({ topic, partition, status }) => {
      if (status === undefined) return [topic, partition, "-", "-", "-", "-", "-"];
      const { startOffset, depth, locked, delayed, oldestAgeMs } = status;
      return [topic, partition, startOffset, depth, locked, delayed, oldestAgeMs === 0 ? "-" : age(oldestAgeMs)];
    }),
  );
  section(
    ["WORKER", "CLIENT", "HOST", "TOPICS"],
    members.map(({ memberId, clientId, clientHost, topicNames }) => [memberId, clientId || "-", clientHost, topicNames.join(",")]),
  );
  section(["SETTING", "VALUE"], Object.entries(config).sort());
}

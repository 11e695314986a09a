// `varve group export`: writes committed offsets in a form that `group import` reads.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import type { GroupFlags, topicFlags } from "./flags.ts";

export async function run(invocation: Invocation<GroupFlags & typeof topicFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const groupId = args[0]!;
  const topics = flags.topic.length === 0 ? undefined : flags.topic;
  const offsets = await withCluster(invocation, ({ admin }) => admin.groups.offsets(groupId, { topics, signal }));
  // A typo must not pass for a successful backup.
  const missing = topics?.find((name) => !offsets.some(({ topic }) => topic === name));
  if (offsets.length === 0 || missing !== undefined) {
    const message = `group ${groupId} has no committed offsets${missing === undefined ? "" : ` for topic ${missing}`}`;
    throw new CommandError("notFound", message, {
      help: "`varve group ls` lists the groups, and `varve group desc` their offsets.",
    });
  }
  if (flags.format === "json") output.json(offsets);
  else for (const { topic, partition, offset } of offsets) output.print(`${topic} ${partition} ${offset}`);
  return 0;
}

// `varve group export`: writes committed offsets in a form that `group import` reads.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import type { GroupFlags, topicFlags } from "./flags.ts";
import { subscriptionComment } from "./offsets-file.ts";

export async function run(invocation: Invocation<GroupFlags & typeof topicFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const groupId = args[0]!;
  const topics = flags.topic.length === 0 ? undefined : flags.topic;
  const { offsets, saved } = await withCluster(invocation, async ({ admin: { groups } }) => ({
    // In this order, a topic that a member begins to read meanwhile is in one of the two.
    saved: topics === undefined ? await groups.subscription(groupId, { signal }) : undefined,
    offsets: await groups.offsets(groupId, { topics, signal }),
  }));
  // A typo must not pass for a successful backup.
  const missing = topics?.find((name) => !offsets.some(({ topic }) => topic === name));
  if (offsets.length === 0 || missing !== undefined) {
    const message = `group ${groupId} has no committed offsets${missing === undefined ? "" : ` for topic ${missing}`}`;
    throw new CommandError("notFound", message, {
      help: "`varve group ls` lists the groups, and `varve group desc` their offsets.",
    });
  }
  const subscription = saved?.pattern !== undefined || saved?.unreadTopics.length ? saved : undefined;
  if (flags.format === "json") output.json(offsets.with(0, { ...offsets[0]!, ...(subscription && { subscription }) }));
  else {
    for (const { topic, partition, offset } of offsets) output.print(`${topic} ${partition} ${offset}`);
    if (subscription !== undefined) output.print(`${subscriptionComment}${JSON.stringify(subscription)}`);
  }
  return 0;
}

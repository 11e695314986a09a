// Previews or applies a seek, for `group seek` and `group import`.

import { ClusterError, type PartitionSeek, type SeekOptions, type SeekPlan, type SeekTarget } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { counted, printable, table } from "../../terminal/table.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { ChangeFlags } from "./flags.ts";
import { readOffsetsFile } from "./offsets-file.ts";

export async function runSeek(
  invocation: Invocation<ChangeFlags>,
  to: SeekTarget,
  scope: Pick<SeekOptions, "partitions" | "subscription" | "skipUnread">,
): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const groupId = args[0]!;
  const applied = isApproved(flags);
  const options = { topics: flags.topic.length === 0 ? undefined : flags.topic, ...scope, signal };
  const { history: _notShown, ...plan } = await withCluster(invocation, ({ admin: { groups } }) =>
    applied ? groups.seek(groupId, to, options) : groups.planSeek(groupId, to, options),
  );
  const createsFromFile = plan.isNewGroup && typeof to === "object" && "offsets" in to;
  const warning = createsFromFile && scope.subscription === undefined ? patternWarning(groupId) : undefined;
  if (warning !== undefined && flags.format !== "json") say(printable(`varve: warning: ${warning}`));
  if (flags.format === "json") {
    output.json({
      ...plan,
      ...(warning && { warnings: [...(plan.warnings ?? []), warning] }),
      applied,
      partitions: movesJson(plan.partitions),
    });
  } else {
    output.print(planText(plan, applied));
  }
  await output.flush();
  if (!applied && plan.memberCount > 0) throw activeGroupError(groupId, plan.memberCount);
  return exitOfPlan(invocation, "nothing was changed; add --yes to commit these offsets");
}

export async function seekToFile(
  invocation: Invocation<ChangeFlags>,
  path: string,
  partitions?: readonly number[],
): Promise<number> {
  const { offsets, subscription } = await readOffsetsFile(path, invocation.signal);
  // A seek of some topics or partitions says nothing about the others.
  const isWhole = partitions === undefined && invocation.flags.topic.length === 0;
  return runSeek(invocation, { offsets }, isWhole ? { subscription } : { partitions });
}

/**
 * Builds the warning that a group imported from a file gets no topic pattern. A file written by Varve 0.4 or by
 * another tool does not say whether its group had one.
 */
function patternWarning(groupId: string): string {
  return (
    `group ${groupId} gets no topic pattern; if its members subscribe by one, they start in the other matching topics ` +
    "at their `from` option, by default the end; to read those whole, list them with offset 0"
  );
}

export function activeGroupError(groupId: string, memberCount: number): ClusterError {
  return new ClusterError("NON_EMPTY_GROUP", `group ${groupId} has ${counted(memberCount, "active member")}`);
}

export function movesJson(partitions: readonly PartitionSeek[]): object[] {
  return partitions.map((item) => ({ ...item, committed: item.committed ?? null }));
}

export function planText({ groupId, isNewGroup, partitions }: SeekPlan, applied: boolean): string {
  const rows = partitions.map((item) => [
    item.topic,
    item.partition,
    item.committed ?? "-",
    item.offset,
    item.end - item.offset,
    effect(item),
  ]);
  const summary = `group ${groupId} ${applied ? "was" : "would be"} ${isNewGroup ? "created with" : "moved in"} ${counted(rows.length, "partition")}`;
  return `${table(["TOPIC", "PARTITION", "COMMITTED", "NEW", "NEW LAG", "EFFECT"], rows)}\n\n${summary}`;
}

function effect({ requested, offset, rereads, skips }: PartitionSeek): string {
  const move =
    [rereads > 0 && `rereads ${rereads}`, skips > 0 && `skips ${skips}`].filter(Boolean).join(", ") || "none";
  return requested === offset
    ? move
    : `${move} (${requested} is ${requested < offset ? "before the start" : "past the end"})`;
}

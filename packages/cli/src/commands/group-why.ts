// `varve group why`: explains recent rebalances, and what the current one waits for.

import type { GroupDescription, MemberDescription, RebalanceCause } from "@varve/client";
import { withCluster } from "../cluster/connection.ts";
import type { Invocation } from "../definition/command.ts";
import { assignmentText } from "../group/assignment-text.ts";
import type { GroupFlags } from "../group/flags.ts";
import { counted, printable, table } from "../terminal/table.ts";

const advice: ReadonlyMap<RebalanceCause, string> = new Map([
  ["member-disconnected", "a connection closed without a leave. Look for a crash or a kill, and close consumers on shutdown."],
  ["session-timeout", "heartbeats stopped. Look for a blocked event loop or a network fault, or raise sessionTimeoutMs."],
  ["rebalance-timeout", "a member held on to revoked partitions. Make its handler stop when its signal aborts."],
]);

export async function run(invocation: Invocation<GroupFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const group = await withCluster(invocation, ({ admin }) => admin.groups.describe(args[0]!, { signal }));
  const { groupId, state, groupEpoch, members, rebalances } = group;
  const notes = notesOf(group);
  if (flags.format === "json") {
    output.json({ groupId, state, groupEpoch, memberCount: members.length, rebalances, notes });
    return 0;
  }
  output.print(printable(`${groupId}  ${state}, ${counted(members.length, "member")}, epoch ${groupEpoch}`));
  const rows = rebalances.map((item) => [
    new Date(item.timeMs).toISOString(),
    item.groupEpoch,
    item.cause,
    item.movedPartitions,
    item.detail,
  ]);
  output.print(`\n${rows.length === 0 ? "no rebalances" : table(["TIME", "EPOCH", "CAUSE", "MOVED", "DETAIL"], rows)}`);
  if (notes.length > 0) output.print(`\n${notes.map(printable).join("\n")}`);
  return 0;
}

function notesOf({ members, rebalances, state, classicProtocolType }: GroupDescription): readonly string[] {
  const seen = [...advice].filter(([cause]) => rebalances.some((rebalance) => rebalance.cause === cause));
  const hasTargets = classicProtocolType === undefined || (classicProtocolType === "consumer" && state === "stable");
  return [...members.flatMap((member) => memberNote(member, hasTargets) ?? []), ...seen.map(([cause, text]) => `${cause}: ${text}`)];
}

function memberNote({ memberId, memberEpoch, settings, revoking, target }: MemberDescription, hasTargets: boolean): string | undefined {
  const name = `member ${memberId} (${settings.instanceId ?? settings.clientId})`;
  if (revoking.length > 0)
    return `Waiting for ${name} to give up ${assignmentText(revoking)}; its limit is ${settings.rebalanceTimeoutMs} ms.`;
  if (memberEpoch < 0) return `Static ${name} has stopped. Its partitions stay reserved for up to ${settings.sessionTimeoutMs} ms.`;
  if (hasTargets && target.length === 0)
    return `Nothing is assigned to ${name}: its topics do not exist, or have fewer partitions than subscribers.`;
  return undefined;
}

// Explains what a group's rebalance waits for, and how to avoid the rebalances in its history.

import type { GroupDescription, MemberDescription, RebalanceCause } from "@varve/api";
import { assignmentText } from "./assignment-text.ts";

const advice: ReadonlyMap<RebalanceCause, string> = new Map([
  [
    "member-disconnected",
    "a connection closed without a leave. Look for a crash, a kill or a blocked event loop, and close consumers on shutdown.",
  ],
  [
    "session-timeout",
    "heartbeats stopped. Look for a blocked event loop or a network fault, or raise sessionTimeoutMs.",
  ],
  ["rebalance-timeout", "a member held on to revoked partitions. Make its handler stop when its signal aborts."],
]);

/** Explains a group's current and past rebalances in sentences for an operator. They contain text chosen by clients. */
export function rebalanceNotes({
  members,
  rebalances,
  state,
  classicProtocolType,
  writeProblem,
}: GroupDescription): readonly string[] {
  const seen = [...advice].filter(([cause]) => rebalances.some((rebalance) => rebalance.cause === cause));
  const hasTargets = classicProtocolType === undefined || (classicProtocolType === "consumer" && state === "stable");
  return [
    ...writeProblemNotes(writeProblem),
    ...members.flatMap((member) => memberNote(member, hasTargets) ?? []),
    ...seen.map(([cause, text]) => `${cause}: ${text}`),
  ];
}

export function writeProblemNotes(writeProblem: string | undefined): readonly string[] {
  return writeProblem === undefined
    ? []
    : [`Joins and commits wait, because the coordinator cannot write: ${writeProblem}`];
}

function memberNote(
  { memberId, memberEpoch, settings, revoking, target }: MemberDescription,
  hasTargets: boolean,
): string | undefined {
  const name = `member ${memberId} (${settings.instanceId ?? settings.clientId})`;
  if (revoking.length > 0)
    return `Waiting for ${name} to give up ${assignmentText(revoking)}; its limit is ${settings.rebalanceTimeoutMs} ms.`;
  if (memberEpoch < 0)
    return `Static ${name} has stopped. Its partitions stay reserved for up to ${settings.sessionTimeoutMs} ms.`;
  if (hasTargets && target.length === 0)
    return `Nothing is assigned to ${name}: its topics do not exist, or have fewer partitions than subscribers.`;
  return undefined;
}

// Starts a new group epoch: runs the assignor and records the new target assignment.

import type { AssignorName, MemberSettings, Rebalance, RebalanceCause } from "@varve/api";
import type { TopicId } from "@varve/model";
import { isSameSet, without } from "../assignment.ts";
import type { Assignor } from "../assignors/assignor.ts";
import { range } from "../assignors/range.ts";
import { uniform } from "../assignors/uniform.ts";
import { rebalanceDetailLengthMax, rebalanceHistoryMax } from "../limits.ts";
import type { GroupRecord } from "../records/record.ts";
import type { Group } from "../state.ts";
import type { DecisionContext } from "./context.ts";
import { isSubscribed, nextTopics, subscriptionKey, topicChanges, topicIdsOf } from "./subscribed-topics.ts";

export const assignors: Readonly<Record<AssignorName, Assignor>> = { uniform, range };

export function assignorOf(members: Iterable<MemberSettings>): AssignorName {
  const votes = { uniform: 0, range: 0 };
  for (const { assignor } of members) if (assignor !== undefined) votes[assignor] += 1;
  return votes.range > votes.uniform ? "range" : "uniform";
}

export function epochOf(group: Group): number {
  return group.metadata?.epoch ?? 0;
}

/**
 * Starts a group's next epoch, and computes its members' target assignments.
 * @param members the membership in the new epoch. The caller writes the records that change it.
 */
export function rebalance(
  group: Group,
  members: ReadonlyMap<string, MemberSettings>,
  cause: RebalanceCause,
  detail: string,
  context: DecisionContext,
): GroupRecord[] {
  const { groupId } = group;
  const records: GroupRecord[] = [];
  const topics = nextTopics(group, members.values(), context);
  if (topics.length !== group.topics.size || topics.some((topic) => topic !== group.topics.get(topic.topicId))) {
    records.push({ kind: "topics", groupId, value: topics });
  }

  const partitionCounts = new Map(topics.filter(isSubscribed).map((topic) => [topic.topicId, topic.partitionCount]));
  const resolved = new Map<string, ReadonlySet<TopicId>>();
  const topicsOf = (settings: MemberSettings) => {
    const key = subscriptionKey(settings);
    if (!resolved.has(key))
      resolved.set(key, new Set([...topicIdsOf([settings], context)].filter((id) => partitionCounts.has(id))));
    return resolved.get(key)!;
  };
  const subscribers = [...members].map(([memberId, settings]) => ({
    memberId,
    instanceId: settings.instanceId,
    topics: topicsOf(settings),
    previous: group.targets.get(memberId) ?? [],
  }));
  let movedPartitions = 0;
  for (const [memberId, target] of assignors[assignorOf(members.values())](subscribers, partitionCounts)) {
    const previous = group.targets.get(memberId);
    if (previous !== undefined && isSameSet(previous, target)) continue;
    movedPartitions += without(target, previous ?? []).length;
    records.push({ kind: "target", groupId, memberId, value: target });
  }

  const epoch = epochOf(group) + 1;
  const entry = { groupEpoch: epoch, timeMs: context.nowMs, cause, detail, movedPartitions };
  const rebalances = withRebalance(group.metadata?.rebalances ?? [], entry);
  const lastPattern = members.size === 0 ? [...group.members.values()][0]?.topicPattern : undefined;
  return [...records, { kind: "group", groupId, value: { ...group.metadata, epoch, rebalances, lastPattern } }];
}

/** Appends a rebalance to a group's history, and keeps the history within its limits. */
export function withRebalance(history: readonly Rebalance[], entry: Rebalance): Rebalance[] {
  return [...history, { ...entry, detail: entry.detail.slice(0, rebalanceDetailLengthMax).toWellFormed() }].slice(
    -rebalanceHistoryMax,
  );
}

/** Rebalances if a subscribed topic was created, extended or deleted. */
export function refreshTopics(group: Group, context: DecisionContext): GroupRecord[] {
  const changes = group.members.size === 0 ? [] : topicChanges(group, context);
  return changes.length === 0 ? [] : rebalance(group, group.members, "topics-changed", changes.join("; "), context);
}

// Adds and removes many members with one rebalance.

import { type MemberSettings, outcomeOf, type RebalanceCause } from "@varve/api";
import type { Decision } from "../../shard/index.ts";
import { groupTopicsMax } from "../limits.ts";
import type { GroupRecord } from "../records/record.ts";
import type { Group } from "../state.ts";
import type { DecisionContext } from "./context.ts";
import { partitionCountOf, requireMemoryForMember } from "./growth.ts";
import { newMemberRecords } from "./join.ts";
import { memberLabel, memberTombstones, type Removal } from "./leave.ts";
import { epochOf, rebalance } from "./rebalance.ts";
import { topicIdsOf } from "./subscribed-topics.ts";

export type MemberChange = Removal | { readonly memberId: string; readonly settings: MemberSettings };

/**
 * Adds and removes many members with one rebalance. It skips any join that is not a plain addition or that might
 * fail; `admit` decides those one by one.
 * @param changes at most one per member, of a group that has members.
 * @returns the ids of the members that were added or removed.
 */
export function changeMembers(
  group: Group,
  changes: readonly MemberChange[],
  context: DecisionContext,
): Decision<GroupRecord, Set<string>> {
  const { groupId } = group;
  const members = new Map(group.members);
  const instanceIds = new Set([...members.values()].map(({ instanceId }) => instanceId));
  const topicIds = topicIdsOf(members.values(), context);
  const records: GroupRecord[] = [];
  const changed = new Set<string>();
  let first: { readonly cause: RebalanceCause; readonly detail: string } | undefined;

  function reserveFor(memberId: string, settings: MemberSettings): boolean {
    const isTaken =
      members.has(memberId) || (settings.instanceId !== undefined && instanceIds.has(settings.instanceId));
    if (isTaken || members.size >= context.groupSizeMax) return false;
    const resolved = outcomeOf(() => {
      requireMemoryForMember(context.memory, groupId, members.size, partitionCountOf(group));
      return [...topicIdsOf([settings], context)].filter((topicId) => !topicIds.has(topicId));
    });
    if (resolved.kind === "failed" || topicIds.size + resolved.value.length > groupTopicsMax) return false;
    for (const topicId of resolved.value) topicIds.add(topicId);
    return true;
  }

  for (const change of changes) {
    const { memberId } = change;
    if ("settings" in change) {
      const { settings } = change;
      if (!reserveFor(memberId, settings)) continue;
      members.set(memberId, settings);
      instanceIds.add(settings.instanceId);
      records.push(...newMemberRecords(groupId, memberId, settings, epochOf(group) + 1));
      first ??= { cause: "member-joined", detail: `${memberLabel(memberId, settings)} joined` };
    } else {
      members.delete(memberId);
      records.push(...memberTombstones(groupId, memberId));
      first ??= change;
    }
    changed.add(memberId);
  }
  if (first === undefined) return { records, response: changed };
  const others = changed.size - 1;
  const detail =
    others === 0
      ? first.detail
      : `${first.detail}, and ${others} more ${others === 1 ? "member" : "members"} joined or left`;
  return { records: records.concat(rebalance(group, members, first.cause, detail, context)), response: changed };
}

// Stores a mirror's offsets, also in a group that has members.

import type { NamedOffset, Outcome } from "@varve/api";
import type { Decision } from "../../shard/index.ts";
import type { ClassicGroup } from "../classic/classic-group.ts";
import type { OffsetRecord } from "../records/record.ts";
import { Groups, groupOrNew } from "../state.ts";
import { commitNamedOffsets } from "./commit-named-offsets.ts";
import type { DecisionContext } from "./context.ts";
import { subscriptionTest } from "./delete.ts";
import { outsideCommitter } from "./group-client.ts";

/**
 * Commits offsets that a mirror has copied, for a group that has members in this cluster, as when topics are
 * migrated a few at a time. It skips the partitions that those members read, unless the group has no offset there.
 */
export function commitUnreadOffsets(
  groups: Groups,
  groupId: string,
  offsets: readonly NamedOffset[],
  context: DecisionContext,
): Decision<OffsetRecord, Outcome<void>[]> {
  const group = groupOrNew(groups, groupId);
  const isRead = subscriptionTest(group, context.topics);
  const unread = offsets.filter(({ topicName, partition }) => {
    const stored = group.offsets.get(topicName, partition);
    return stored === undefined || !isRead(stored.id.topicId);
  });
  return commitUnfenced(groupId, unread, context);
}

/** Decides a mirror's offset commit as if the group had no members, so that no member's generation fences it. */
export function commitUnfenced(
  groupId: string,
  offsets: readonly NamedOffset[],
  context: DecisionContext,
): Decision<OffsetRecord, Outcome<void>[]> {
  return commitAsOutsider(new Groups(), undefined, groupId, offsets, context);
}

/** Decides the commit of a sender that is no member. @throws {ClusterError} if the group has members. */
export function commitAsOutsider(
  groups: Groups,
  classic: ClassicGroup | undefined,
  groupId: string,
  offsets: readonly NamedOffset[],
  context: DecisionContext,
): Decision<OffsetRecord, Outcome<void>[]> {
  const sender = { groupId, memberId: "", instanceId: undefined, generation: -1 };
  const { records, response } = commitNamedOffsets(groups, classic, sender, offsets, context);
  return {
    records: records.map((one) => ({ ...one, value: { ...one.value, committer: outsideCommitter } })),
    response,
  };
}

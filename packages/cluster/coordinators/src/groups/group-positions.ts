// Shows a shard's committed offsets to the lag metric and to health, without copying them.
// They include commits that are still being replicated.

import type { TopicId } from "@varve/model";
import type { DecisionContext } from "./decide/context.ts";
import { isIndispensable, isKept, subscriptionTest, unsubscribedAtMs } from "./decide/delete.ts";
import type { Membership } from "./membership.ts";
import type { PositionVisitor } from "./offset-table.ts";
import type { Group, Groups } from "./state.ts";

/** The committed offsets of one group in one existing topic. */
export interface TopicPositions {
  readonly groupId: string;
  readonly topicName: string;
  readonly topicId: TopicId;
  /** Wall time at which a member last subscribed to the topic: infinite while one does, and 0 if unknown. */
  readonly subscribedUntilMs: number;
  /** How long an offset is kept after both its commit and `subscribedUntilMs`. It may be infinite. */
  readonly retentionMs: number;
  /** Whether the group records a redrive or belongs to a pipeline with state. Neither skips deleted records. */
  readonly isIndispensable: boolean;
  /** Whether the group is a pipeline that is restoring state, and so cannot commit everywhere. */
  readonly isRestoring: boolean;
  forEach(visit: PositionVisitor): void;
}

/** A fixed list of groups. Iterating yields each group's current offsets, so the caller may pause between groups. */
export type GroupList = Iterable<readonly TopicPositions[]>;

export interface GroupPositions {
  /** The groups that have members now. */
  active(): GroupList;
  /** The groups that have no members. Returns the same object until one of them changes. */
  idle(): GroupList;
}

interface Shard {
  readonly groups: Groups;
  readonly membership: Pick<Membership, "restoresOf">;
}

/**
 * Lists the groups of one partition of the offsets topic (a shard) with their offsets, for measuring lag. A reader
 * may keep a list for many seconds, and must not keep an unloaded shard's memory alive. So the lists hold only
 * ids, and are empty once `signal` has aborted.
 */
export function groupPositions(
  loaded: Shard,
  signal: AbortSignal,
  { topics, offsetsRetentionMs, keepsSdkGroups }: Omit<DecisionContext, "nowMs">,
): GroupPositions {
  let shard: Shard | undefined = loaded;
  signal.addEventListener("abort", () => {
    shard = undefined;
  });
  function positionsOf(group: Group, { membership }: Shard): TopicPositions[] {
    const { groupId, offsets } = group;
    const [restore] = group.members.size === 0 ? [] : membership.restoresOf(group);
    const isInUse = subscriptionTest(group, topics);
    const stays = isIndispensable(group, topics);
    const retentionMs = stays || isKept(group, { keepsSdkGroups }) ? Number.POSITIVE_INFINITY : offsetsRetentionMs;
    const positions: TopicPositions[] = [];
    for (const topicName of offsets.topicNames()) {
      const topicId = topics.named(topicName)?.topicId;
      if (topicId === undefined) continue;
      positions.push({
        groupId,
        topicName,
        topicId,
        subscribedUntilMs: isInUse(topicId) ? Number.POSITIVE_INFINITY : (unsubscribedAtMs(group, topicId) ?? 0),
        retentionMs,
        isIndispensable: stays,
        isRestoring: restore !== undefined,
        forEach: (visit) => offsets.forEachPosition(topicName, topicId, visit),
      });
    }
    return positions;
  }
  function listOf(listed: Iterable<Group> = []): GroupList {
    const groupIds = Array.from(listed, ({ groupId }) => groupId);
    return {
      *[Symbol.iterator]() {
        for (const groupId of groupIds) {
          const group = shard?.groups.get(groupId);
          if (group !== undefined) yield positionsOf(group, shard!);
        }
      },
    };
  }
  let idle = { version: -1, list: listOf() };
  return {
    active: () => listOf(shard?.groups.active),
    idle() {
      const groups = shard?.groups;
      if (groups !== undefined && idle.version !== groups.idleVersion)
        idle = { version: groups.idleVersion, list: listOf(groups.idle()) };
      return idle.list;
    },
  };
}

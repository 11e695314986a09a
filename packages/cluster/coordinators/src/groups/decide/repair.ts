// Repairs a group that was loaded from a prefix of a compacted log. After an unclean election, a
// replica can lack both a record that compaction removed and the later one that superseded it.

import type { GroupRecord } from "../records/record.ts";
import type { Group } from "../state.ts";
import type { DecisionContext } from "./context.ts";
import { memberTombstones } from "./leave.ts";
import { rebalance } from "./rebalance.ts";

/** Removes all members, which then rejoin, if the records of any are incomplete. Offsets stay. */
export function repairMembership(group: Group, context: DecisionContext): GroupRecord[] {
  const maps = [group.members, group.targets, group.current];
  const memberIds = new Set(maps.flatMap((map) => [...map.keys()]));
  if (memberIds.size === 0 || (group.metadata !== undefined && maps.every(({ size }) => size === memberIds.size)))
    return [];
  return [
    ...[...memberIds].flatMap((memberId) => memberTombstones(group.groupId, memberId)),
    ...rebalance(
      group,
      new Map(),
      "state-lost",
      "the offsets topic lost records of this group, so all members must rejoin",
      context,
    ),
  ];
}

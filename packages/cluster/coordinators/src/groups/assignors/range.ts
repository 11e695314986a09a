// The range assignor: consecutive partitions of each topic, so that topics with equal partition
// counts and subscribers are co-partitioned.

import type { PartitionId } from "@varve/model";
import type { Assignor, AssignorMember } from "./assignor.ts";

/**
 * The key by which the range assignor orders members. Static members sort first and by instance id, so a restart
 * does not move their ranges.
 */
function sortKey({ instanceId, memberId }: AssignorMember): string {
  return instanceId === undefined ? `1${memberId}` : `0${instanceId}`;
}

export const range: Assignor = (members, partitionCounts) => {
  const sorted = members.toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
  const targets = new Map<string, PartitionId[]>(members.map(({ memberId }) => [memberId, []]));
  for (const [topicId, count] of partitionCounts) {
    const subscribers = sorted.filter((member) => member.topics.has(topicId));
    let partition = 0;
    for (const [at, { memberId }] of subscribers.entries()) {
      const end = partition + Math.ceil((count - partition) / (subscribers.length - at));
      for (; partition < end; partition += 1) targets.get(memberId)!.push({ topicId, partition });
    }
  }
  return targets;
};

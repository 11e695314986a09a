// Moves one member a step toward its target assignment (KIP-848). A member first gives up what it
// must lose; it gains a partition only when no other member holds it.

import type { GroupHeartbeatRequest } from "@varve/api";
import { invariant, type PartitionId, partitionKey, type TopicId } from "@varve/model";
import { flatten, without } from "../assignment.ts";
import type { CurrentAssignment, GroupRecord } from "../records/record.ts";
import { type Group, isClassic } from "../state.ts";
import { epochOf } from "./rebalance.ts";

type Progress = Pick<GroupHeartbeatRequest, "groupId" | "memberId" | "assignmentVersion" | "owned">;

/**
 * Moves a member's assignment one step toward its target.
 * @param request the member's latest heartbeat.
 * @param withheld a topic whose partitions no member may hold now.
 */
export function reconcile(group: Group, request: Progress, withheld?: TopicId): GroupRecord[] {
  const { groupId, memberId } = request;
  const current = group.current.get(memberId)!;
  if (current.revoking.length > 0 && !acksRevocation(current, request)) return [];
  const update = (change: Partial<CurrentAssignment>): GroupRecord[] => [
    { kind: "current", groupId, memberId, value: { ...current, ...change, version: current.version + 1 } },
  ];

  const isOffered = ({ topicId }: PartitionId) => topicId !== withheld;
  const target = group.targets.get(memberId)!.filter(isOffered);
  const revoking = without(current.assigned, target);
  if (revoking.length > 0) return update({ assigned: without(current.assigned, revoking), revoking });

  // A classic member learns its epoch only when it joins.
  const epoch = isClassic(group.members.get(memberId)) ? current.epoch : epochOf(group);
  const gained = availableTo(group, memberId)
    .filter(isOffered)
    .map((id) => ({ ...id, sinceEpoch: epoch }));
  invariant(
    gained.every((id) => (group.owners.get(partitionKey(id))?.memberId ?? memberId) === memberId),
    "a member gains a partition that another still holds",
  );
  // An unaffected member keeps its epoch, so a rebalance costs it no write and no response.
  if (gained.length === 0 && current.revoking.length === 0) return [];
  return update({ epoch, assigned: [...current.assigned, ...gained], revoking: [] });
}

/** The partitions of a member's target that it lacks and that no other member holds. */
export function availableTo({ targets, current, owners }: Group, memberId: string): PartitionId[] {
  return without(targets.get(memberId)!, current.get(memberId)!.assigned).filter(
    (id) => (owners.get(partitionKey(id))?.memberId ?? memberId) === memberId,
  );
}

function acksRevocation({ version, revoking }: CurrentAssignment, { assignmentVersion, owned }: Progress): boolean {
  // An older heartbeat may omit a partition only because its assignment was still in flight.
  return (
    assignmentVersion === version && owned !== undefined && without(revoking, flatten(owned)).length === revoking.length
  );
}

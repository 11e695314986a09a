// Removes members: at their own request, or when one of their timeouts expires.

import {
  type GroupHeartbeatRequest,
  type LeavingMember,
  type MemberIdentity,
  type MemberSettings,
  type RebalanceCause,
  staticLeaveEpoch,
} from "@varve/api";
import { ClusterError } from "@varve/model";
import type { GroupRecord } from "../records/record.ts";
import { fencedInstance, type Group, type Groups, isClassic, unknownMember } from "../state.ts";
import type { DecisionContext } from "./context.ts";
import { rebalance } from "./rebalance.ts";

export type ExpiryCause = Extract<RebalanceCause, "session-timeout" | "rebalance-timeout" | "member-disconnected">;

/** A member of the group that is to be removed, and the entry for the rebalance history. */
export interface Removal {
  readonly memberId: string;
  readonly cause: RebalanceCause;
  readonly detail: string;
}

/**
 * The removal that a leaving member's heartbeat asks for. Undefined if the group does not know the member, or a
 * static member keeps its place.
 */
export function removalByLeave(
  group: Group,
  { memberId, memberEpoch, reason }: GroupHeartbeatRequest,
): Removal | undefined {
  const settings = group.members.get(memberId);
  if (settings === undefined || (memberEpoch === staticLeaveEpoch && settings.instanceId !== undefined))
    return undefined;
  return removalOf(group, memberId, "member-left", reason ? `left: ${reason}` : "left");
}

/** Handles a heartbeat that leaves a group. Idempotent: leaving a group that does not know the member succeeds. */
export function leave(groups: Groups, request: GroupHeartbeatRequest, context: DecisionContext): GroupRecord[] {
  const { groupId, memberId } = request;
  const group = groups.get(groupId);
  if (group === undefined || !group.members.has(memberId)) return [];
  const removal = removalByLeave(group, request);
  if (removal !== undefined) return remove(group, removal, context);
  // The target reserves its partitions. It holds none, so a rebalance need not wait for its return.
  const value = { ...group.current.get(memberId)!, epoch: staticLeaveEpoch, assigned: [], revoking: [] };
  return [{ kind: "current", groupId, memberId, value }];
}

/** The member that a LeaveGroup request names. @throws {ClusterError} UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID */
export function removalByOperator(group: Group, { memberId, instanceId, reason }: LeavingMember): Removal {
  const found = instanceId === undefined ? memberId : holderOf(group, instanceId);
  if (found === undefined || !group.members.has(found)) throw unknownMember(group.groupId, instanceId ?? memberId);
  if (memberId !== "" && memberId !== found)
    throw new ClusterError("FENCED_INSTANCE_ID", `the instance id belongs to member ${found}`);
  const what = memberId !== "" && isClassic(group.members.get(found)) ? "left" : "was removed";
  return removalOf(group, found, "member-left", reason ? `${what}: ${reason}` : what);
}

/** The id of the member that has this instance id. */
export function holderOf({ members }: Group, instanceId: string): string | undefined {
  for (const [memberId, settings] of members) if (settings.instanceId === instanceId) return memberId;
  return undefined;
}

/** The error for a sender that is not a member. */
export function missingMember(group: Group, { memberId, instanceId }: MemberIdentity): ClusterError {
  // Only a classic client expects to be fenced, and only its member id starts with the instance id.
  const isReplaced =
    instanceId !== undefined && memberId.startsWith(`${instanceId}-`) && holderOf(group, instanceId) !== undefined;
  return isReplaced ? fencedInstance(instanceId) : unknownMember(group.groupId, memberId);
}

export function removalByExpiry(group: Group, memberId: string, cause: ExpiryCause): Removal {
  const settings = group.members.get(memberId)!;
  const details: Record<ExpiryCause, string> = {
    "session-timeout": `sent no heartbeat for ${settings.sessionTimeoutMs} ms`,
    "rebalance-timeout": `did not give up its revoked partitions within ${settings.rebalanceTimeoutMs} ms`,
    "member-disconnected": `lost its connection and did not reconnect within ${settings.disconnectTimeoutMs} ms`,
  };
  return removalOf(group, memberId, cause, details[cause]);
}

export function memberTombstones(groupId: string, memberId: string): GroupRecord[] {
  return (["current", "target", "member"] as const).map((kind) => ({ kind, groupId, memberId, value: undefined }));
}

/** How the rebalance history names a member. */
export function memberLabel(
  memberId: string,
  { instanceId, clientId }: Pick<MemberSettings, "instanceId" | "clientId">,
): string {
  const name = instanceId ?? clientId;
  return name === "" ? `member ${memberId}` : `member ${memberId} (${name})`;
}

export function remove(group: Group, { memberId, cause, detail }: Removal, context: DecisionContext): GroupRecord[] {
  const members = new Map(group.members);
  members.delete(memberId);
  return [...memberTombstones(group.groupId, memberId), ...rebalance(group, members, cause, detail, context)];
}

function removalOf(group: Group, memberId: string, cause: RebalanceCause, what: string): Removal {
  return { memberId, cause, detail: `${memberLabel(memberId, group.members.get(memberId)!)} ${what}` };
}

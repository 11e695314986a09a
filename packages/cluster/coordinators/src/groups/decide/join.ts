// Admits the sender of a heartbeat: adds a new member, replaces a static one, or checks the epoch
// of an existing one and applies its changed settings.

import { type GroupHeartbeatRequest, joinEpoch, type MemberSettings, staticLeaveEpoch } from "@varve/api";
import { ClusterError } from "@varve/model";
import { stateLimits } from "@varve/runtime";
import { groupTopicsMax } from "../limits.ts";
import type { GroupRecord } from "../records/record.ts";
import { type Group, type Groups, groupOfMember, groupOrNew, isClassic, unknownMember } from "../state.ts";
import type { DecisionContext } from "./context.ts";
import { classicTombstone } from "./delete.ts";
import { partitionCountOf, requireMemoryForMember, requireMemoryToGrow } from "./growth.ts";
import { holderOf, memberLabel, memberTombstones } from "./leave.ts";
import { epochOf, rebalance } from "./rebalance.ts";
import { topicIdsOf } from "./subscribed-topics.ts";

/**
 * What the coordinator's `Session` knows of whether a member is running. A member is alive unless a field says
 * otherwise.
 */
interface Liveness {
  readonly isPresumedDead?: boolean;
  readonly isUnconfirmed?: boolean;
}

/**
 * Decides whether a heartbeat's sender is or becomes a member of its group.
 * @param groups in which the sender's group does not run the classic protocol, or is empty.
 * @param livenessOf another member.
 */
export function admit(
  groups: Groups,
  request: GroupHeartbeatRequest,
  livenessOf: (memberId: string) => Liveness,
  context: DecisionContext,
): GroupRecord[] {
  const { groupId, memberId, memberEpoch, settings } = request;
  if (memberEpoch !== joinEpoch || settings === undefined || groups.get(groupId)?.members.has(memberId)) {
    const group = groupOfMember(groups, groupId, memberId);
    if (isClassic(group.members.get(memberId))) throw unknownMember(groupId, memberId);
    checkEpoch(group, request);
    return settings === undefined ? [] : updateSettings(group, memberId, settings, context);
  }
  const group = groupOrNew(groups, groupId);
  const { instanceId } = settings;
  const holder = instanceId === undefined ? undefined : holderOf(group, instanceId);
  if (holder === undefined) return addMember(group, memberId, settings, context);
  // A static member of the classic protocol stops without notice, and there the newest instance wins.
  const isTakeover = isClassic(settings) || isClassic(group.members.get(holder));
  if (!isTakeover && group.current.get(holder)!.epoch !== staticLeaveEpoch && !livenessOf(holder).isPresumedDead) {
    throw new ClusterError(
      "UNRELEASED_INSTANCE_ID",
      `instance id ${JSON.stringify(instanceId)} is in use by member ${holder}`,
      livenessOf(holder).isUnconfirmed ? { details: { reason: "holder-unconfirmed" } } : undefined,
    );
  }
  return replaceStaticMember(group, holder, memberId, settings, context);
}

/**
 * Checks the member epoch of a heartbeat. Any epoch since the join is valid, because the responses that raised it
 * may have been lost.
 */
function checkEpoch(group: Group, { memberId, memberEpoch, assignmentVersion }: GroupHeartbeatRequest): void {
  const { epoch, joinedInEpoch, version } = group.current.get(memberId)!;
  if (
    memberEpoch > epoch ||
    assignmentVersion > version ||
    (memberEpoch !== joinEpoch && memberEpoch < joinedInEpoch)
  ) {
    throw new ClusterError(
      "FENCED_MEMBER_EPOCH",
      `member ${memberId} sent epoch ${memberEpoch}, but its epoch is ${epoch}`,
    );
  }
}

function addMember(group: Group, memberId: string, settings: MemberSettings, context: DecisionContext): GroupRecord[] {
  if (group.members.size >= context.groupSizeMax) {
    throw new ClusterError(
      "GROUP_MAX_SIZE_REACHED",
      `group ${JSON.stringify(group.groupId)} already has ${group.members.size} members`,
    );
  }
  requireMemoryForMember(context.memory, group.groupId, group.members.size, partitionCountOf(group));
  const members = withMember(group, memberId, settings, context);
  return [
    ...classicTombstone(group),
    ...newMemberRecords(group.groupId, memberId, settings, epochOf(group) + 1),
    ...rebalance(group, members, "member-joined", `${memberLabel(memberId, settings)} joined`, context),
  ];
}

/**
 * Lets a new member take the place of a static one. It inherits the target assignment, so the others see a
 * rebalance only if the subscription differs.
 */
function replaceStaticMember(
  group: Group,
  oldId: string,
  memberId: string,
  settings: MemberSettings,
  context: DecisionContext,
): GroupRecord[] {
  const { groupId } = group;
  const target = group.targets.get(oldId)!;
  const members = new Map(group.members).set(memberId, group.members.get(oldId)!);
  members.delete(oldId);
  const replaced = { ...group, members, targets: new Map(group.targets).set(memberId, target) };
  return [
    ...memberTombstones(groupId, oldId),
    ...newMemberRecords(groupId, memberId, settings, epochOf(group)),
    { kind: "target", groupId, memberId, value: target },
    ...updateSettings(replaced, memberId, settings, context),
  ];
}

export function newMemberRecords(
  groupId: string,
  memberId: string,
  settings: MemberSettings,
  epoch: number,
): GroupRecord[] {
  return [
    { kind: "member", groupId, memberId, value: settings },
    {
      kind: "current",
      groupId,
      memberId,
      value: { epoch, joinedInEpoch: epoch, version: 1, assigned: [], revoking: [] },
    },
  ];
}

export function updateSettings(
  group: Group,
  memberId: string,
  settings: MemberSettings,
  context: DecisionContext,
): GroupRecord[] {
  const before = group.members.get(memberId)!;
  if (before.instanceId !== settings.instanceId)
    throw new ClusterError("INVALID_REQUEST", "a member cannot change its instance id");
  const differs = (...keys: (keyof MemberSettings)[]) => keys.some((key) => before[key] !== settings[key]);
  const record: GroupRecord = { kind: "member", groupId: group.groupId, memberId, value: settings };
  if (!hasSameSubscription(before, settings)) {
    const isWider =
      settings.topicNames.length > before.topicNames.length || settings.topicPattern !== before.topicPattern;
    if (isWider) requireMemoryToGrow(context.memory, group.groupId, "a wider subscription");
    const detail = `${memberLabel(memberId, settings)} changed its subscription`;
    return [
      record,
      ...rebalance(group, withMember(group, memberId, settings, context), "subscription-changed", detail, context),
    ];
  }
  const isChanged =
    differs("clientId", "clientHost", "rackId", "sessionTimeoutMs", "rebalanceTimeoutMs", "disconnectTimeoutMs") ||
    before.classicProtocols?.join() !== settings.classicProtocols?.join();
  return isChanged ? [record] : [];
}

export function hasSameSubscription(before: MemberSettings, after: MemberSettings): boolean {
  if (before.topicPattern !== after.topicPattern || before.assignor !== after.assignor) return false;
  const oldNames = new Set(before.topicNames);
  return oldNames.size === new Set(after.topicNames).size && after.topicNames.every((name) => oldNames.has(name));
}

function withMember(
  group: Group,
  memberId: string,
  settings: MemberSettings,
  context: DecisionContext,
): Map<string, MemberSettings> {
  const members = new Map(group.members).set(memberId, settings);
  const { size } = topicIdsOf(members.values(), context);
  if (size > groupTopicsMax) {
    throw new ClusterError(
      "POLICY_VIOLATION",
      `the group would subscribe to ${size} topics, the limit is ${groupTopicsMax}; ${stateLimits["group-topics"].remedy}`,
    );
  }
  return members;
}

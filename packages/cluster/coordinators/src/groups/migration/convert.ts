// Converts a group that has members from the classic protocol to the consumer protocol and back
// (KIP-848, "online upgrade"). Every member keeps its partitions and its generation.

import type { ClientIdentity, GroupProtocol, MemberSettings } from "@varve/api";
import { ClusterError, type PartitionId, partitionKey, topicNameProblem } from "@varve/model";
import type { ClassicMember } from "../classic/member.ts";
import {
  consumerProtocolType,
  decodeAssignment,
  decodeOwned,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  isPlainAssignment,
} from "../consumer-protocol.ts";
import type { DecisionContext } from "../decide/context.ts";
import { classicTombstone } from "../decide/delete.ts";
import { memberTombstones } from "../decide/leave.ts";
import { epochOf, rebalance } from "../decide/rebalance.ts";
import { storableClientId } from "../decide/validate.ts";
import { assignedTopics } from "../queries.ts";
import type { GroupRecord, StoredClassicGroup } from "../records/record.ts";
import type { Group } from "../state.ts";
import type { TopicCatalog } from "../topic-catalog.ts";

/**
 * The classic protocol name of Kafka Streams. It passes its tasks along with the partitions, so only its own
 * leader can assign.
 */
const streamsProtocolName = "stream";
/**
 * The name of the cooperative sticky assignor. Its assignments may carry user data and still be converted:
 * librdkafka copies that data from each subscription, and never reads it back.
 */
const stickyProtocolName = "cooperative-sticky";

type ClassicOffer = ClientIdentity &
  Pick<ClassicMember, "instanceId" | "sessionTimeoutMs" | "rebalanceTimeoutMs" | "protocols">;

/**
 * Derives consumer-protocol settings for a classic member.
 * @throws {ClusterError} INCONSISTENT_GROUP_PROTOCOL if such a member cannot be in a mixed group.
 */
export function classicSettings(
  groupId: string,
  protocolType: string,
  { protocols, instanceId, clientId, clientHost, sessionTimeoutMs, rebalanceTimeoutMs }: ClassicOffer,
): MemberSettings {
  const topicNames = decodeSubscription(protocolType, protocols[0]!.metadata);
  const classicProtocols = protocols.map(({ name }) => name);
  if (topicNames === undefined || classicProtocols.includes(streamsProtocolName))
    throw cannotMix(groupId, `the ${protocolType} protocol ${classicProtocols[0]} is not that of a plain consumer`);
  return {
    topicNames: topicNames.filter((name) => topicNameProblem(name) === undefined),
    topicPattern: undefined,
    assignor: undefined,
    instanceId,
    clientId: storableClientId(clientId),
    clientHost,
    classicProtocols,
    sessionTimeoutMs,
    rebalanceTimeoutMs,
    disconnectTimeoutMs: sessionTimeoutMs,
  };
}

export function ownedPartitions(protocols: readonly GroupProtocol[], topics: TopicCatalog): PartitionId[] {
  return topics.existing(decodeOwned(protocols[0]!.metadata));
}

/**
 * Converts a classic group to the consumer protocol, in any phase of its rebalance. A cooperative member may still
 * process a partition that its last assignment lacks, so what it owned when it last joined counts as being
 * revoked.
 * @throws {ClusterError} INCONSISTENT_GROUP_PROTOCOL
 */
export function toConsumerProtocol(
  group: Group,
  classicMembers: readonly ClassicMember[],
  context: DecisionContext,
): GroupRecord[] {
  const { groupId } = group;
  const { protocolType, protocolName, generation: epoch } = group.classic!;
  const members = new Map<string, MemberSettings>();
  const targets = new Map<string, readonly PartitionId[]>();
  const taken = new Set<string>();
  const take = (id: PartitionId) => !taken.has(partitionKey(id)) && taken.add(partitionKey(id));
  for (const member of classicMembers) {
    members.set(member.memberId, classicSettings(groupId, protocolType, member));
    const assigned = context.topics.existing(decodeAssignment(protocolType, member.assignment));
    const hasOwnData = protocolName !== stickyProtocolName && !isPlainAssignment(member.assignment);
    if (hasOwnData || !assigned.every(take))
      throw cannotMix(groupId, "its assignor passes data of its own, or gives a partition to several members");
    targets.set(member.memberId, assigned);
  }
  const since = (partitions: readonly PartitionId[]) => partitions.map((id) => ({ ...id, sinceEpoch: epoch }));
  const records = classicMembers.flatMap(({ memberId, protocols }): GroupRecord[] => {
    const target = targets.get(memberId)!;
    const revoking = since(ownedPartitions(protocols, context.topics).filter(take));
    const current = { epoch, joinedInEpoch: epoch, version: 1, assigned: since(target), revoking };
    return [
      { kind: "member", groupId, memberId, value: members.get(memberId)! },
      { kind: "target", groupId, memberId, value: target },
      { kind: "current", groupId, memberId, value: current },
    ];
  });
  const detail = "the group switched to the consumer protocol, and its classic members stay";
  return [
    ...classicTombstone(group),
    ...records,
    ...rebalance({ ...group, targets }, members, "member-joined", detail, context),
  ];
}

/**
 * Converts a group back to a classic one that is preparing a rebalance, which elects a leader and restores the
 * members' own assignor.
 * @param group has only classic members, all in the group's epoch, which becomes the generation.
 */
export function asClassicGroup(group: Group, { nowMs }: DecisionContext): StoredClassicGroup {
  const members = [...group.members].map(([memberId, settings]) => {
    const { instanceId, clientId, clientHost = "", sessionTimeoutMs, rebalanceTimeoutMs } = settings;
    const { assigned, revoking } = group.current.get(memberId)!;
    return {
      memberId,
      instanceId,
      clientId,
      clientHost,
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      protocolNames: settings.classicProtocols!,
      subscription: encodeSubscription(settings.topicNames),
      assignment: encodeAssignment(assignedTopics(group, [...assigned, ...revoking])),
    };
  });
  return {
    protocolType: consumerProtocolType,
    generation: epochOf(group),
    protocolName: sharedProtocol(members.map(({ protocolNames }) => protocolNames))!,
    leaderId: "",
    changedAtMs: nowMs,
    isRebalancing: true,
    members,
  };
}

export function toClassicProtocol(group: Group, classic: StoredClassicGroup, context: DecisionContext): GroupRecord[] {
  const { groupId } = group;
  const detail = "the group returned to the classic protocol, which all its members use";
  return [
    ...[...group.members.keys()].flatMap((memberId) => memberTombstones(groupId, memberId)),
    ...rebalance(group, new Map(), "member-left", detail, context),
    { kind: "classic", groupId, value: classic },
  ];
}

/** An assignment protocol that every member offers, if there is one. */
export function sharedProtocol(offers: readonly (readonly string[])[]): string | undefined {
  return offers[0]?.find((name) => offers.every((names) => names.includes(name)));
}

function cannotMix(groupId: string, reason: string): ClusterError {
  return new ClusterError(
    "INCONSISTENT_GROUP_PROTOCOL",
    `group ${JSON.stringify(groupId)} cannot mix the classic protocol and the consumer protocol (KIP-848): ${reason}; stop its members first`,
  );
}

// Describes a group of either protocol in the terms of the other, so that every tool sees every group.

import type {
  AssignedTopic,
  ClassicGroupDescription,
  GroupDescription,
  GroupListing,
  GroupState,
  GroupSummary,
} from "@varve/api";
import { byTopic } from "../assignment.ts";
import {
  consumerProtocolType,
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from "../consumer-protocol.ts";
import { describeGroup, stateOf } from "../queries.ts";
import type { Group } from "../state.ts";
import type { TopicCatalog } from "../topic-catalog.ts";
import type { ClassicGroup } from "./classic-group.ts";
import { metadataOf, noBytes } from "./member.ts";

const classicStates = { empty: "Empty", reconciling: "CompletingRebalance", stable: "Stable" } as const;

// In all of these, `live` is undefined unless the group has classic members.

export function listingOf(group: Group, live: ClassicGroup | undefined): GroupListing {
  const { groupId, classic, metadata } = group;
  if (classic === undefined && metadata !== undefined)
    return { groupId, type: "consumer", protocolType: consumerProtocolType, state: stateOf(group) };
  return { groupId, type: "classic", protocolType: classic?.protocolType ?? "", state: live?.state ?? "Empty" };
}

export function summaryOf(group: Group, live: ClassicGroup | undefined): GroupSummary {
  return {
    groupId: group.groupId,
    state: consumerStateOf(group, live),
    memberCount: live?.members.length ?? group.members.size,
  };
}

export function describeAsConsumer(
  group: Group,
  live: ClassicGroup | undefined,
  catalog: TopicCatalog,
): GroupDescription {
  const description = describeGroup(group);
  if (group.classic === undefined) return description;
  const { protocolType, protocolName, generation } = group.classic;
  const members = (live?.members ?? []).map((member) => {
    const { memberId, instanceId, clientId, sessionTimeoutMs, rebalanceTimeoutMs } = member;
    const topicNames = decodeSubscription(protocolType, member.protocols[0]!.metadata) ?? [];
    const timeouts = { sessionTimeoutMs, rebalanceTimeoutMs, disconnectTimeoutMs: sessionTimeoutMs };
    const settings = { topicNames, topicPattern: undefined, assignor: undefined, instanceId, clientId, ...timeouts };
    const target = existingPartitions(protocolType, member.assignment, catalog);
    const isAwaited = live?.state === "PreparingRebalance" && member.join === undefined;
    return {
      memberId,
      memberEpoch: generation,
      settings,
      assigned: isAwaited ? [] : target,
      revoking: isAwaited ? target : [],
      target,
    };
  });
  members.sort((one, other) => (one.memberId < other.memberId ? -1 : 1));
  return {
    ...description,
    state: consumerStateOf(group, live),
    assignor: protocolName,
    classicProtocolType: protocolType,
    members,
  };
}

export function describeAsClassic(group: Group, live: ClassicGroup | undefined): ClassicGroupDescription {
  const { type, state, protocolType } = listingOf(group, live);
  if (type === "consumer") {
    const description = describeGroup(group);
    const members = description.members.map(
      ({ memberId, settings: { instanceId, clientId, clientHost = "", topicNames }, assigned }) => {
        return {
          memberId,
          instanceId,
          clientId,
          clientHost,
          metadata: encodeSubscription(topicNames),
          assignment: encodeAssignment(assigned),
        };
      },
    );
    return {
      state: classicStates[state],
      protocolType,
      protocolName: state === "empty" ? "" : description.assignor,
      members,
    };
  }
  const protocolName = state === "Stable" ? group.classic!.protocolName : "";
  const members = (live?.members ?? []).map((member) => {
    const { memberId, instanceId, clientId, clientHost } = member;
    const assignment = state === "Stable" ? member.assignment : noBytes;
    return { memberId, instanceId, clientId, clientHost, metadata: metadataOf(member, protocolName), assignment };
  });
  return { state, protocolType, protocolName, members };
}

function consumerStateOf(group: Group, live: ClassicGroup | undefined): GroupState {
  if (live === undefined) return stateOf(group);
  return live.state === "Stable" ? "stable" : "reconciling";
}

function existingPartitions(protocolType: string, assignment: Uint8Array, catalog: TopicCatalog): AssignedTopic[] {
  return byTopic(catalog.existing(decodeAssignment(protocolType, assignment))).map((assigned) => {
    const { name, partitions } = catalog.get(assigned.topicId)!;
    return { ...assigned, topicName: name, firstAddedPartition: partitions.size };
  });
}

// The unary methods of the Groups service.

import type {
  CommitOffsetsRequest,
  CommittedOffset,
  CoordinatorAddress,
  GroupApi,
  GroupDescription,
  GroupPage,
  GroupState,
  MemberDescription,
  OffsetCommit,
  Outcome,
  RebalanceCause,
  TopicPartitions,
} from "@varve/api";
import { commitOffsetsMax, type NodeId } from "@varve/model";
import { type contract, groupMethods } from "@varve/proto";
import { type Operation, operation } from "../admin/operation.ts";
import {
  bounded,
  fromOutcome,
  fromPartitionId,
  invalidRequest,
  toOffset,
  toOutcome,
  toPartitionId,
  toSafeInteger,
} from "../admin/values.ts";
import { atLeast, fromTopics, toAssignedTopics, toSettings, toTopicPartitions } from "./values.ts";

export type GroupOperation<Request, Result> = Operation<GroupApi, Request, Result>;

export const findCoordinator: GroupOperation<string, CoordinatorAddress> = operation(groupMethods.FindCoordinator, {
  toRequest: ({ groupId }) => groupId,
  fromRequest: (groupId) => ({ groupId }),
  toResult: ({ nodeId, address }) => ({ nodeId: nodeId as NodeId, address }),
  fromResult: (coordinator) => coordinator,
  call: (api, groupId, signal) => api.findCoordinator(groupId, signal),
});

export const commitOffsets: GroupOperation<CommitOffsetsRequest, readonly Outcome<void>[]> = operation(groupMethods.CommitOffsets, {
  toRequest: toCommitRequest,
  fromRequest: fromCommitRequest,
  toResult: ({ results }) => results.map((result) => toOutcome(result, () => undefined)),
  fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, () => ({}))) }),
  call: (api, request, signal) => api.commitOffsets(request, signal),
});

export const fetchOffsets: GroupOperation<
  { readonly groupId: string; readonly topics: readonly TopicPartitions[] | undefined },
  readonly CommittedOffset[]
> = operation(groupMethods.FetchOffsets, {
  toRequest: ({ groupId, partitions }) => ({ groupId, topics: partitions === null ? undefined : toTopicPartitions(partitions.topics) }),
  fromRequest: ({ groupId, topics }) => ({ groupId, partitions: topics && { topics: fromTopics(topics) } }),
  toResult: ({ offsets }) =>
    offsets.map((offset) => ({
      ...toOffsetCommit(offset),
      topicName: offset.topicName,
      commitTimeMs: toSafeInteger(offset.commitTimeMs, "commit_time_ms"),
    })),
  fromResult: (offsets) => ({ offsets: offsets.map(fromOffsetCommit) }),
  call: (api, { groupId, topics }, signal) => api.fetchOffsets(groupId, topics, signal),
});

export const deleteOffsets: GroupOperation<{ readonly groupId: string; readonly topics: readonly TopicPartitions[] }, void> = operation(
  groupMethods.DeleteOffsets,
  {
    toRequest: ({ groupId, topics }) => ({ groupId, topics: toTopicPartitions(topics) }),
    fromRequest: ({ groupId, topics }) => ({ groupId, topics: fromTopics(topics) }),
    toResult: () => undefined,
    fromResult: () => ({}),
    call: (api, { groupId, topics }, signal) => api.deleteOffsets(groupId, topics, signal),
  },
);

// States, assignors and causes are only displayed, so names from a newer broker pass through.

export const listGroups: GroupOperation<{ readonly partition: number; readonly after: string }, GroupPage> = operation(
  groupMethods.ListGroups,
  {
    toRequest: ({ partition, after }) => ({ partition: atLeast(0, partition, "partition"), after }),
    fromRequest: (request) => request,
    toResult: ({ groups, more }) => ({ groups: groups.map((group) => ({ ...group, state: group.state as GroupState })), more }),
    fromResult: (page) => page,
    call: (api, { partition, after }, signal) => api.listGroups(partition, after, signal),
  },
);

export const describeGroup: GroupOperation<string, GroupDescription> = operation(groupMethods.DescribeGroup, {
  toRequest: ({ groupId }) => groupId,
  fromRequest: (groupId) => ({ groupId }),
  toResult: (group) => ({
    groupId: group.groupId,
    state: group.state as GroupState,
    groupEpoch: group.groupEpoch,
    assignor: group.assignor,
    classicProtocolType: group.classicProtocolType,
    writeProblem: group.writeProblem,
    members: group.members.map(toMember),
    rebalances: group.rebalances.map((rebalance) => ({ ...rebalance, cause: rebalance.cause as RebalanceCause })),
  }),
  fromResult: (group) => ({ ...group, members: group.members.map(fromMember) }),
  call: (api, groupId, signal) => api.describeGroup(groupId, signal),
});

export const deleteGroup: GroupOperation<string, void> = operation(groupMethods.DeleteGroup, {
  toRequest: ({ groupId }) => groupId,
  fromRequest: (groupId) => ({ groupId }),
  toResult: () => undefined,
  fromResult: () => ({}),
  call: (api, groupId, signal) => api.deleteGroup(groupId, signal),
});

export const groupOperations: readonly GroupOperation<unknown, unknown>[] = [
  findCoordinator,
  commitOffsets,
  fetchOffsets,
  deleteOffsets,
  listGroups,
  describeGroup,
  deleteGroup,
];

export function toCommitRequest({ groupId, member, offsets, sequence }: contract.CommitOffsetsRequest): CommitOffsetsRequest {
  return {
    groupId,
    member: member === null ? undefined : { memberId: member.memberId, memberEpoch: atLeast(0, member.memberEpoch, "member_epoch") },
    offsets: bounded(offsets, "offsets", commitOffsetsMax).map(toOffsetCommit),
    sequence: sequence === undefined ? undefined : toSafeInteger(sequence, "sequence"),
  };
}

export function fromCommitRequest(request: CommitOffsetsRequest): contract.CommitOffsetsRequestInput {
  return { ...request, offsets: request.offsets.map(fromOffsetCommit) };
}

function toOffsetCommit({ topicId, partition, offset, leaderEpoch, metadata }: contract.OffsetCommit): OffsetCommit {
  return {
    id: toPartitionId({ topicId, partition: atLeast(0, partition, "partition") }),
    offset: toOffset(offset, "offset"),
    leaderEpoch: leaderEpoch === undefined ? undefined : atLeast(0, leaderEpoch, "leader_epoch"),
    metadata,
  };
}

function fromOffsetCommit({ id, ...fields }: OffsetCommit | CommittedOffset): contract.CommittedOffsetInput {
  return { ...fromPartitionId(id), ...fields };
}

function toMember({ memberId, memberEpoch, settings, assigned, revoking, target }: contract.MemberDescription): MemberDescription {
  if (settings === null) throw invalidRequest("a member description has no settings");
  return {
    memberId,
    memberEpoch,
    settings: toSettings(settings),
    assigned: toAssignedTopics(assigned),
    revoking: toAssignedTopics(revoking),
    target: toAssignedTopics(target),
  };
}

function fromMember(member: MemberDescription): contract.MemberDescriptionInput {
  return { ...member, assigned: fromTopics(member.assigned), revoking: fromTopics(member.revoking), target: fromTopics(member.target) };
}

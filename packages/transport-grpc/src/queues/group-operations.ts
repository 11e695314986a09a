// The methods of the Queues service that a broker forwards to the group's coordinator.

import type {
  QueueConfig,
  QueueConfigChange,
  QueueDescription,
  QueueGroupApi,
  QueueHeartbeatRequest,
  QueueHeartbeatResponse,
} from "@varve/api";
import type { TopicId } from "@varve/model";
import { queueMethods as methods } from "@varve/proto";
import { type Operation, operation } from "../admin/operation.ts";
import { toConfig } from "../admin/topics.ts";
import { bounded, fromPartitionId, fromTopicId, toPartitionId, toTopicId } from "../admin/values.ts";
import type { CallOperation } from "../call-unary.ts";
import { fromTopics, toTopicPartitions } from "../groups/values.ts";
import { fromStatus, toMember, toProblem, toStatus } from "./values.ts";

type QueueGroupOperation<Request, Result> = Operation<QueueGroupApi, Request, Result>;

const queueHeartbeat: QueueGroupOperation<QueueHeartbeatRequest, QueueHeartbeatResponse> = operation(methods.QueueHeartbeat, {
  toRequest: ({ groupId, member, isLeaving }) => ({
    groupId,
    ...toMember(member),
    isLeaving,
  }),
  fromRequest: ({ groupId, isLeaving, ...member }) => ({ groupId, member, isLeaving }),
  toResult: ({ heartbeatIntervalMs, assignment, problems, missingTopic }) => ({
    heartbeatIntervalMs,
    assignment: toTopicPartitions(assignment),
    problems: problems.map(toProblem),
    missingTopic,
  }),
  fromResult: (response) => ({ ...response, assignment: fromTopics(response.assignment) }),
  call: (api, request, signal) => api.queueHeartbeat(request, signal),
});

const describeQueueConfig: QueueGroupOperation<string, QueueConfig> = operation(methods.DescribeQueueConfig, {
  toRequest: ({ groupId }) => groupId,
  fromRequest: (groupId) => ({ groupId }),
  toResult: ({ config }) => toConfig(config),
  fromResult: (config) => ({ config: Object.fromEntries(config) }),
  call: (api, groupId, signal) => api.describeQueueConfig(groupId, signal),
});

const alterQueueConfig: QueueGroupOperation<QueueConfigChange, void> = operation(methods.AlterQueueConfig, {
  toRequest: ({ groupId, set, unset, validateOnly }) => ({
    groupId,
    set: toConfig(set),
    unset: bounded(unset, "unset"),
    validateOnly,
  }),
  fromRequest: (change) => ({ ...change, set: Object.fromEntries(change.set) }),
  toResult: () => undefined,
  fromResult: () => ({}),
  call: (api, change, signal) => api.alterQueueConfig(change, signal),
});

const describeQueue: QueueGroupOperation<string, QueueDescription> = operation(methods.DescribeQueue, {
  toRequest: ({ groupId }) => groupId,
  fromRequest: (groupId) => ({ groupId }),
  toResult: ({ groupId, config, members, partitions }) => ({
    groupId,
    config: toConfig(config),
    members: members.map(toMember),
    partitions: partitions.map((each) => ({ id: toPartitionId(each), topicName: each.topicName, status: toStatus(each.status) })),
  }),
  fromResult: ({ groupId, config, members, partitions }) => ({
    groupId,
    config: Object.fromEntries(config),
    members,
    partitions: partitions.map(({ id, topicName, status }) => ({ ...fromPartitionId(id), topicName, status: fromStatus(status) })),
  }),
  call: (api, groupId, signal) => api.describeQueue(groupId, signal),
});

const deleteQueue: QueueGroupOperation<{ readonly groupId: string; readonly topicIds: readonly TopicId[] | undefined }, void> = operation(
  methods.DeleteQueue,
  {
    toRequest: ({ groupId, topics }) => ({
      groupId,
      topicIds: topics === null ? undefined : bounded(topics.topicIds, "topic_ids").map((id) => toTopicId(id, "topic_ids")),
    }),
    fromRequest: ({ groupId, topicIds }) => ({ groupId, topics: topicIds && { topicIds: topicIds.map(fromTopicId) } }),
    toResult: () => undefined,
    fromResult: () => ({}),
    call: (api, { groupId, topicIds }, signal) => api.deleteQueue(groupId, topicIds, signal),
  },
);

export const queueGroupOperations: readonly QueueGroupOperation<unknown, unknown>[] = [
  queueHeartbeat,
  describeQueueConfig,
  alterQueueConfig,
  describeQueue,
  deleteQueue,
];

export function queueGroupCaller(call: CallOperation): QueueGroupApi {
  return {
    queueHeartbeat: (request, signal) => call(queueHeartbeat, request, signal),
    describeQueueConfig: (groupId, signal) => call(describeQueueConfig, groupId, signal),
    alterQueueConfig: (change, signal) => call(alterQueueConfig, change, signal),
    describeQueue: (groupId, signal) => call(describeQueue, groupId, signal),
    deleteQueue: (groupId, topicIds, signal) => call(deleteQueue, { groupId, topicIds }, signal),
  };
}

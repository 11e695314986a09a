// ListTopics, DescribeTopics, CreateTopics, DeleteTopics and CreatePartitions.

import type {
  DeletedTopic,
  NewTopic,
  Outcome,
  PartitionTarget,
  ReplicaAssignments,
  TopicDescription,
  TopicPage,
  TopicReference,
  TopicSummary,
} from "@varve/api";
import { adminMethods, type contract } from "@varve/proto";
import { topicConfigEntriesMax } from "../limits.ts";
import { type AdminOperation, operation } from "./operation.ts";
import { bounded, fromOutcome, fromTopicId, invalidRequest, toOutcome, toTopicId } from "./values.ts";

export interface ListTopicsRequest {
  readonly after: string;
  readonly limit: number | undefined;
}

export const listTopics: AdminOperation<ListTopicsRequest, TopicPage> = operation(adminMethods.ListTopics, {
  toRequest: ({ after, limit }) => ({ after, limit: limit === 0 ? undefined : limit }),
  fromRequest: ({ after, limit }) => ({ after, limit: limit ?? 0 }),
  toResult: (message) => ({
    topics: message.topics.map((topic) => ({
      name: topic.name,
      topicId: toTopicId(topic.topicId, "topic_id"),
      partitionCount: topic.partitionCount,
      replicationFactor: topic.replicationFactor,
    })),
    more: message.more,
  }),
  fromResult: (page) => ({ topics: page.topics.map((topic) => ({ ...topic, topicId: fromTopicId(topic.topicId) })), more: page.more }),
  call: (api, { after, limit }, signal) => api.listTopics(after, limit, signal),
});

export const describeTopics: AdminOperation<readonly TopicReference[], readonly Outcome<TopicDescription>[]> = operation(
  adminMethods.DescribeTopics,
  {
    toRequest: toReferences,
    fromRequest: fromReferences,
    toResult: (message) =>
      message.topics.map((topic) =>
        toOutcome(topic, ({ name, topicId, partitions }) => ({
          name,
          topicId: toTopicId(topicId, "topic_id"),
          partitions: partitions.map((partition) => ({
            partition: partition.partition,
            leader: partition.leaderId,
            leaderEpoch: partition.leaderEpoch,
            replicas: partition.replicas,
            inSyncReplicas: partition.inSyncReplicas,
            targetReplicas: partition.targetReplicas,
          })),
        })),
      ),
    fromResult: (outcomes) => ({
      topics: outcomes.map((outcome) =>
        fromOutcome(outcome, ({ name, topicId, partitions }) => ({
          name,
          topicId: fromTopicId(topicId),
          partitions: partitions.map(({ leader, ...partition }) => ({ ...partition, leaderId: leader })),
        })),
      ),
    }),
    call: (api, topics, signal) => api.describeTopics(topics, signal),
  },
);

export interface CreateTopicsRequest {
  readonly topics: readonly NewTopic[];
  readonly validateOnly: boolean;
}

export const createTopics: AdminOperation<CreateTopicsRequest, readonly Outcome<TopicSummary>[]> = operation(adminMethods.CreateTopics, {
  toRequest: (message) => ({
    topics: bounded(message.topics, "topics").map((topic) => ({
      name: topic.name,
      partitionCount: topic.partitionCount === 0 ? undefined : topic.partitionCount,
      replicationFactor: topic.replicationFactor === 0 ? undefined : topic.replicationFactor,
      config: toConfig(topic.config),
      ...(topic.assignments.length === 0 ? {} : { assignments: toAssignments(topic.assignments) }),
    })),
    validateOnly: message.validateOnly,
  }),
  fromRequest: ({ topics, validateOnly }) => ({
    topics: topics.map((topic) => ({
      name: topic.name,
      partitionCount: topic.partitionCount ?? 0,
      replicationFactor: topic.replicationFactor ?? 0,
      config: Object.fromEntries(topic.config),
      assignments: fromAssignments(topic.assignments),
    })),
    validateOnly,
  }),
  toResult: (message) =>
    message.topics.map((topic) =>
      toOutcome(topic, ({ name, topicId, partitionCount, replicationFactor }) => ({
        name,
        topicId: toTopicId(topicId, "topic_id"),
        partitionCount,
        replicationFactor,
      })),
    ),
  fromResult: (outcomes) => ({
    topics: outcomes.map((outcome) => fromOutcome(outcome, (topic) => ({ ...topic, topicId: fromTopicId(topic.topicId) }))),
  }),
  call: (api, { topics, validateOnly }, signal) => api.createTopics(topics, validateOnly, signal),
});

export const deleteTopics: AdminOperation<readonly TopicReference[], readonly Outcome<DeletedTopic>[]> = operation(
  adminMethods.DeleteTopics,
  {
    toRequest: toReferences,
    fromRequest: fromReferences,
    toResult: (message) =>
      message.topics.map((topic) => toOutcome(topic, ({ name, topicId }) => ({ name, topicId: toTopicId(topicId, "topic_id") }))),
    fromResult: (outcomes) => ({
      topics: outcomes.map((outcome) => fromOutcome(outcome, ({ name, topicId }) => ({ name, topicId: fromTopicId(topicId) }))),
    }),
    call: (api, topics, signal) => api.deleteTopics(topics, signal),
  },
);

export interface CreatePartitionsRequest {
  readonly topicName: string;
  readonly target: PartitionTarget;
  readonly validateOnly: boolean;
}

export const createPartitions: AdminOperation<CreatePartitionsRequest, void> = operation(adminMethods.CreatePartitions, {
  toRequest: ({ name, partitionCount, validateOnly, assignments }) => ({
    topicName: name,
    target: assignments.length === 0 ? partitionCount : { partitionCount, assignments: toAssignments(assignments) },
    validateOnly,
  }),
  fromRequest: ({ topicName: name, target, validateOnly }) =>
    typeof target === "number"
      ? { name, validateOnly, partitionCount: target }
      : { name, validateOnly, partitionCount: target.partitionCount, assignments: fromAssignments(target.assignments) },
  toResult: () => undefined,
  fromResult: () => ({}),
  call: (api, request, signal) => api.createPartitions(request.topicName, request.target, request.validateOnly, signal),
});

/** Returns a Map, so that client-supplied keys cannot collide with `Object.prototype`. */
export function toConfig(config: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  const entries = Object.entries(config);
  if (entries.length > topicConfigEntriesMax) {
    throw invalidRequest(`the config has ${entries.length} keys, the limit is ${topicConfigEntriesMax}`);
  }
  return new Map(entries);
}

function toAssignments(lists: readonly contract.ReplicaList[]): ReplicaAssignments {
  return lists.map(({ replicas }) => bounded(replicas, "replicas"));
}

function fromAssignments(assignments: ReplicaAssignments = []): readonly contract.ReplicaList[] {
  return assignments.map((replicas) => ({ replicas }));
}

function toReferences(message: { readonly names: readonly string[]; readonly topicIds: readonly Uint8Array[] }): readonly TopicReference[] {
  const names = message.names.map((name) => ({ name }));
  const ids = message.topicIds.map((bytes) => ({ topicId: toTopicId(bytes, "topic_ids") }));
  const references = bounded([...names, ...ids], "names and topic_ids");
  // Repeating a large topic 1,000 times would produce a response of gigabytes.
  if (new Set([...message.names, ...ids.map(({ topicId }) => topicId)]).size < references.length)
    throw invalidRequest("names and topic_ids name a topic twice");
  return references;
}

function fromReferences(topics: readonly TopicReference[]): {
  readonly names: readonly string[];
  readonly topicIds: readonly Uint8Array[];
} {
  return {
    names: topics.flatMap((topic) => ("name" in topic ? [topic.name] : [])),
    topicIds: topics.flatMap((topic) => ("name" in topic ? [] : [fromTopicId(topic.topicId)])),
  };
}

/** Restores the caller's order. On the wire, results for names precede results for ids. */
export function inRequestOrder<T>(topics: readonly TopicReference[], outcomes: readonly T[]): readonly T[] {
  const nameCount = topics.filter((topic) => "name" in topic).length;
  const names = outcomes.slice(0, nameCount).values();
  const ids = outcomes.slice(nameCount).values();
  return topics.flatMap((topic) => ("name" in topic ? names : ids).next().value ?? []);
}

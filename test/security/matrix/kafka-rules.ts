// The authorization matrix of the Kafka listener, by API name.

import { clusterResource } from "@varve/model";
import { type ApiSchema, type Draft, handlers, schemas } from "@varve/transport-kafka";
import { batchOf } from "../../bad-input/batches.ts";
import type { WireClient } from "../../kafka/wire-client.ts";
import type { Rule, Rules, Target } from "./rule.ts";

/** Calls the API at its newest version, unless another is given. */
function rule<Api extends ApiSchema>(
  api: Api,
  needs: Rule<WireClient>["needs"],
  request: (target: Target) => Draft<Api["request"]>,
  { version, ...rest }: Pick<Rule<WireClient>, "or" | "lists"> & { version?: number } = {},
): Rule<WireClient> {
  return {
    needs,
    ...rest,
    call: (client, target) => client.call(api, version ?? (handlers.get(api.key)?.versions ?? api.versions).max, request(target)),
  };
}

const timeoutMs = 30_000;
const member = ({ group }: Target) => ({ groupId: group, generationId: 1, memberId: "member" });
const topicResource = ({ topic }: Target) => ({ resourceType: 2, resourceName: topic });
const brokerResource = { resourceType: 4, resourceName: "1" };
const retention = { name: "retention.ms", value: "1000000" };
const anyAcl = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};

const produce = ({ topic: name, topicId }: Target) => ({
  acks: -1,
  timeoutMs,
  topicData: [{ name, topicId, partitionData: [{ index: 0, records: [batchOf(["record"])] }] }],
});
const fetch = ({ topic, topicId }: Target) => ({
  maxBytes: 1_000,
  topics: [{ topic, topicId, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }] }],
});
const commit = ({ group, topic: name, topicId }: Target) => ({
  groupId: group,
  topics: [{ name, topicId, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: "changed" }] }],
});
const fetchOffsets = ({ group: groupId, topic: name, topicId }: Target) => {
  const topics = [{ name, topicId, partitionIndexes: [0] }];
  return { groupId, topics, groups: [{ groupId, topics }] };
};

export const kafkaRules: Rules<WireClient> = {
  ApiVersions: rule(schemas.ApiVersions, "nothing", () => ({ clientSoftwareName: "matrix", clientSoftwareVersion: "1" })),
  SaslHandshake: rule(schemas.SaslHandshake, "nothing", () => ({ mechanism: "SCRAM-SHA-256" })),
  SaslAuthenticate: {
    needs: "nothing",
    async call(client) {
      await client.call(schemas.SaslHandshake, 1, { mechanism: "SCRAM-SHA-256" });
      return client.call(schemas.SaslAuthenticate, 2, { authBytes: Buffer.from("n,,n=a,r=b") });
    },
  },

  Metadata: [
    rule(schemas.Metadata, ["describe topic"], ({ topic }) => ({ topics: [{ name: topic }] })),
    rule(schemas.Metadata, ["describe topic"], ({ topicId }) => ({ topics: [{ name: null, topicId }] })),
    rule(schemas.Metadata, ["describe topic"], () => ({ topics: null }), { lists: "topic" }),
    rule(
      schemas.Metadata,
      ["describe topic", "create topic"],
      ({ topic }) => ({ topics: [{ name: `${topic}-new` }], allowAutoTopicCreation: true }),
      { or: ["create cluster"] },
    ),
  ],
  Produce: [12, 13].map((version) => rule(schemas.Produce, ["write topic"], produce, { version })),
  Fetch: [12, 13].map((version) => rule(schemas.Fetch, ["read topic"], fetch, { version })),
  ListOffsets: rule(schemas.ListOffsets, ["describe topic"], ({ topic: name }) => ({
    replicaId: -1,
    topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
  })),
  OffsetForLeaderEpoch: rule(schemas.OffsetForLeaderEpoch, ["describe topic"], ({ topic }) => ({
    topics: [{ topic, partitions: [{ partition: 0, leaderEpoch: 0 }] }],
  })),
  InitProducerId: rule(schemas.InitProducerId, ["idempotent-write cluster"], () => ({ transactionalId: null }), { or: ["write topic"] }),

  FindCoordinator: [3, 4].map((version) =>
    rule(schemas.FindCoordinator, ["describe group"], ({ group }) => ({ key: group, coordinatorKeys: [group] }), { version }),
  ),
  JoinGroup: rule(schemas.JoinGroup, ["read group"], ({ group }) => ({
    groupId: group,
    sessionTimeoutMs: timeoutMs,
    rebalanceTimeoutMs: timeoutMs,
    protocolType: "consumer",
    protocols: [{ name: "range" }],
  })),
  SyncGroup: rule(schemas.SyncGroup, ["read group"], (target) => ({ ...member(target), protocolType: "consumer", protocolName: "range" })),
  Heartbeat: rule(schemas.Heartbeat, ["read group"], member),
  LeaveGroup: rule(schemas.LeaveGroup, ["read group"], ({ group }) => ({ groupId: group, members: [{ memberId: "member" }] })),
  ConsumerGroupHeartbeat: rule(schemas.ConsumerGroupHeartbeat, ["read group", "describe topic"], ({ group, topic }) => ({
    groupId: group,
    memberId: "member",
    rebalanceTimeoutMs: timeoutMs,
    subscribedTopicNames: [topic],
    topicPartitions: [],
  })),
  OffsetCommit: [9, 10].map((version) => rule(schemas.OffsetCommit, ["read group", "read topic"], commit, { version })),
  OffsetFetch: [
    ...[7, 9, 10].map((version) => rule(schemas.OffsetFetch, ["describe group", "describe topic"], fetchOffsets, { version })),
    rule(schemas.OffsetFetch, ["describe group", "describe topic"], ({ group }) => ({ groups: [{ groupId: group, topics: null }] }), {
      version: 9,
      lists: "topic",
    }),
  ],
  OffsetDelete: rule(schemas.OffsetDelete, ["delete group", "read topic"], ({ group, topic: name }) => ({
    groupId: group,
    topics: [{ name, partitions: [{ partitionIndex: 0 }] }],
  })),
  ListGroups: rule(schemas.ListGroups, ["describe group"], () => ({}), { or: ["describe cluster"], lists: "group" }),
  DescribeGroups: rule(schemas.DescribeGroups, ["describe group"], ({ group }) => ({ groups: [group] })),
  ConsumerGroupDescribe: rule(schemas.ConsumerGroupDescribe, ["describe group"], ({ group }) => ({ groupIds: [group] })),
  DeleteGroups: rule(schemas.DeleteGroups, ["delete group"], ({ group }) => ({ groupsNames: [group] })),

  CreateTopics: rule(
    schemas.CreateTopics,
    ["create topic"],
    ({ topic }) => ({ timeoutMs, topics: [{ name: `${topic}-new`, numPartitions: 1, replicationFactor: 1 }] }),
    { or: ["create cluster"] },
  ),
  DeleteTopics: [
    rule(schemas.DeleteTopics, ["delete topic"], ({ topic: name }) => ({ timeoutMs, topics: [{ name }] })),
    rule(schemas.DeleteTopics, ["delete topic"], ({ topicId }) => ({ timeoutMs, topics: [{ topicId }] })),
  ],
  CreatePartitions: rule(schemas.CreatePartitions, ["alter topic"], ({ topic: name }) => ({
    timeoutMs,
    topics: [{ name, count: 2, assignments: null }],
  })),
  DeleteRecords: rule(schemas.DeleteRecords, ["delete topic"], ({ topic: name }) => ({
    timeoutMs,
    topics: [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }],
  })),
  DescribeTopicPartitions: [
    rule(schemas.DescribeTopicPartitions, ["describe topic"], ({ topic: name }) => ({ topics: [{ name }] })),
    rule(schemas.DescribeTopicPartitions, ["describe topic"], () => ({ topics: [] }), { lists: "topic" }),
  ],
  DescribeProducers: rule(schemas.DescribeProducers, ["read topic"], ({ topic: name }) => ({ topics: [{ name, partitionIndexes: [0] }] })),
  DescribeConfigs: [
    rule(schemas.DescribeConfigs, ["describe-configs topic"], (target) => ({
      resources: [{ ...topicResource(target), configurationKeys: null }],
    })),
    rule(schemas.DescribeConfigs, ["describe-configs cluster"], () => ({ resources: [{ ...brokerResource, configurationKeys: null }] })),
  ],
  AlterConfigs: rule(schemas.AlterConfigs, ["alter-configs topic"], (target) => ({
    resources: [{ ...topicResource(target), configs: [retention] }],
  })),
  IncrementalAlterConfigs: rule(schemas.IncrementalAlterConfigs, ["alter-configs topic"], (target) => ({
    resources: [{ ...topicResource(target), configs: [{ ...retention, configOperation: 0 }] }],
  })),
  ListConfigResources: rule(schemas.ListConfigResources, ["describe-configs cluster", "describe topic"], () => ({ resourceTypes: [2] }), {
    lists: "topic",
  }),

  DescribeCluster: rule(schemas.DescribeCluster, "login", () => ({})),
  DescribeQuorum: rule(schemas.DescribeQuorum, ["describe cluster"], () => ({
    topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
  })),
  DescribeLogDirs: rule(schemas.DescribeLogDirs, ["describe cluster", "describe topic"], () => ({ topics: null }), { lists: "topic" }),
  AlterReplicaLogDirs: rule(schemas.AlterReplicaLogDirs, ["alter cluster", "describe topic"], ({ topic: name }) => ({
    dirs: [{ path: "/elsewhere", topics: [{ name, partitions: [0] }] }],
  })),
  ElectLeaders: rule(schemas.ElectLeaders, ["alter cluster", "describe topic"], ({ topic }) => ({
    topicPartitions: [{ topic, partitions: [0] }],
  })),
  AlterPartitionReassignments: rule(schemas.AlterPartitionReassignments, ["alter cluster", "describe topic"], ({ topic: name }) => ({
    topics: [{ name, partitions: [{ partitionIndex: 0, replicas: [1] }] }],
  })),
  ListPartitionReassignments: rule(schemas.ListPartitionReassignments, ["describe cluster"], () => ({ topics: null })),

  DescribeAcls: rule(schemas.DescribeAcls, ["describe cluster"], () => anyAcl),
  CreateAcls: rule(schemas.CreateAcls, ["alter cluster"], ({ topic }) => ({
    creations: [
      {
        resourceType: 4,
        resourceName: clusterResource.name,
        resourcePatternType: 3,
        principal: `User:${topic}`,
        host: "*",
        operation: 8,
        permissionType: 3,
      },
    ],
  })),
  DeleteAcls: rule(schemas.DeleteAcls, ["alter cluster"], () => ({ filters: [{ ...anyAcl, principalFilter: "User:bystander" }] })),
  DescribeUserScramCredentials: rule(schemas.DescribeUserScramCredentials, ["describe cluster"], () => ({ users: null })),
  AlterUserScramCredentials: rule(schemas.AlterUserScramCredentials, ["alter cluster"], ({ topic: name }) => ({
    upsertions: [{ name, mechanism: 1, iterations: 4096, salt: new Uint8Array(16), saltedPassword: new Uint8Array(32) }],
  })),
  DescribeClientQuotas: rule(schemas.DescribeClientQuotas, ["describe-configs cluster"], () => ({})),
  AlterClientQuotas: rule(schemas.AlterClientQuotas, ["alter-configs cluster"], ({ topic }) => ({
    entries: [{ entity: [{ entityType: "user", entityName: topic }], ops: [{ key: "producer_byte_rate", value: 1_000, remove: false }] }],
  })),
};

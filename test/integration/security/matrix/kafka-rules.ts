// The authorization matrix of the Kafka listener, by API name.

import { clusterResource } from "@varve/model";
import { type ApiSchema, type Draft, handlers, schemas } from "@varve/transport-kafka";
import { batchOf } from "../../../support/clients/batches.ts";
import type { WireClient } from "../../../support/clients/wire-client.ts";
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
    call: (client, target) =>
      client.call(api, version ?? (handlers.get(api.key)?.versions ?? api.versions).max, request(target)),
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
const groupResource = ({ group }: Target) => ({ resourceType: 32, resourceName: group });
const shareSession = ({ group: groupId }: Target) => ({ groupId, memberId: "member" });

export const kafkaRules: Rules<WireClient> = {
  ApiVersions: rule(schemas.ApiVersions, "nothing", () => ({
    clientSoftwareName: "matrix",
    clientSoftwareVersion: "1",
  })),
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
  Produce: [
    ...[12, 13].map((version) => rule(schemas.Produce, ["write topic"], produce, { version })),
    rule(schemas.Produce, ["write transactional-id", "write topic"], (target) => ({
      ...produce(target),
      ...target.producer,
    })),
  ],
  Fetch: [12, 13].map((version) => rule(schemas.Fetch, ["read topic"], fetch, { version })),
  ListOffsets: rule(schemas.ListOffsets, ["describe topic"], ({ topic: name }) => ({
    replicaId: -1,
    topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
  })),
  OffsetForLeaderEpoch: rule(schemas.OffsetForLeaderEpoch, ["describe topic"], ({ topic }) => ({
    topics: [{ topic, partitions: [{ partition: 0, leaderEpoch: 0 }] }],
  })),
  InitProducerId: [
    rule(schemas.InitProducerId, ["idempotent-write cluster"], () => ({ transactionalId: null }), {
      or: ["write topic"],
    }),
    rule(schemas.InitProducerId, ["write transactional-id"], ({ transactionalId }) => ({
      transactionalId,
      transactionTimeoutMs: timeoutMs,
    })),
  ],

  AddPartitionsToTxn: rule(
    schemas.AddPartitionsToTxn,
    ["write transactional-id", "write topic"],
    ({ producer, topic: name }) => ({
      v3AndBelowTransactionalId: producer.transactionalId,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: [{ name, partitions: [0] }],
    }),
  ),
  AddOffsetsToTxn: rule(schemas.AddOffsetsToTxn, ["write transactional-id", "read group"], ({ producer, group }) => ({
    ...producer,
    groupId: group,
  })),
  TxnOffsetCommit: rule(schemas.TxnOffsetCommit, ["write transactional-id", "read group", "read topic"], (target) => ({
    ...target.producer,
    ...commit(target),
  })),
  EndTxn: rule(schemas.EndTxn, ["write transactional-id"], ({ producer }) => producer),
  DescribeTransactions: rule(schemas.DescribeTransactions, ["describe transactional-id"], ({ transactionalId }) => ({
    transactionalIds: [transactionalId],
  })),
  ListTransactions: rule(schemas.ListTransactions, ["describe transactional-id"], () => ({}), {
    lists: "transactionalId",
  }),

  ShareGroupHeartbeat: rule(schemas.ShareGroupHeartbeat, ["read group", "describe topic"], (target) => ({
    ...shareSession(target),
    subscribedTopicNames: [target.topic],
  })),
  ShareFetch: rule(schemas.ShareFetch, ["read group", "read topic"], (target) => ({
    ...shareSession(target),
    maxRecords: 1,
    topics: [{ topicId: target.topicId, partitions: [{ partitionIndex: 0 }] }],
  })),
  ShareAcknowledge: {
    needs: ["read group", "read topic"],
    async call(client, target) {
      await client.call(schemas.ShareFetch, 2, shareSession(target));
      const partitions = [
        { partitionIndex: 0, acknowledgementBatches: [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [1] }] },
      ];
      return client.call(schemas.ShareAcknowledge, 2, {
        ...shareSession(target),
        shareSessionEpoch: 1,
        topics: [{ topicId: target.topicId, partitions }],
      });
    },
  },
  ShareGroupDescribe: rule(schemas.ShareGroupDescribe, ["describe group"], ({ group }) => ({ groupIds: [group] })),
  DescribeShareGroupOffsets: [
    rule(schemas.DescribeShareGroupOffsets, ["describe group", "describe topic"], ({ group, topic }) => ({
      groups: [{ groupId: group, topics: [{ topicName: topic, partitions: [0] }] }],
    })),
    rule(
      schemas.DescribeShareGroupOffsets,
      ["describe group", "describe topic"],
      ({ group }) => ({ groups: [{ groupId: group, topics: null }] }),
      { lists: "topic" },
    ),
  ],
  AlterShareGroupOffsets: rule(schemas.AlterShareGroupOffsets, ["read group", "read topic"], ({ group, topic }) => ({
    groupId: group,
    topics: [{ topicName: topic, partitions: [{ partitionIndex: 0, startOffset: 1 }] }],
  })),
  DeleteShareGroupOffsets: rule(
    schemas.DeleteShareGroupOffsets,
    ["delete group", "read topic"],
    ({ group, topic }) => ({
      groupId: group,
      topics: [{ topicName: topic }],
    }),
  ),

  FindCoordinator: [
    ...[3, 4].map((version) =>
      rule(schemas.FindCoordinator, ["describe group"], ({ group }) => ({ key: group, coordinatorKeys: [group] }), {
        version,
      }),
    ),
    rule(
      schemas.FindCoordinator,
      ["describe transactional-id"],
      ({ transactionalId }) => ({ keyType: 1, coordinatorKeys: [transactionalId] }),
      { or: ["alter cluster"] },
    ),
  ],
  JoinGroup: rule(schemas.JoinGroup, ["read group"], ({ group }) => ({
    groupId: group,
    sessionTimeoutMs: timeoutMs,
    rebalanceTimeoutMs: timeoutMs,
    protocolType: "consumer",
    protocols: [{ name: "range" }],
  })),
  SyncGroup: rule(schemas.SyncGroup, ["read group"], (target) => ({
    ...member(target),
    protocolType: "consumer",
    protocolName: "range",
  })),
  Heartbeat: rule(schemas.Heartbeat, ["read group"], member),
  LeaveGroup: rule(schemas.LeaveGroup, ["read group"], ({ group }) => ({
    groupId: group,
    members: [{ memberId: "member" }],
  })),
  ConsumerGroupHeartbeat: rule(
    schemas.ConsumerGroupHeartbeat,
    ["read group", "describe topic"],
    ({ group, topic }) => ({
      groupId: group,
      memberId: "member",
      rebalanceTimeoutMs: timeoutMs,
      subscribedTopicNames: [topic],
      topicPartitions: [],
    }),
  ),
  OffsetCommit: [9, 10].map((version) => rule(schemas.OffsetCommit, ["read group", "read topic"], commit, { version })),
  OffsetFetch: [
    ...[7, 9, 10].map((version) =>
      rule(schemas.OffsetFetch, ["describe group", "describe topic"], fetchOffsets, { version }),
    ),
    rule(
      schemas.OffsetFetch,
      ["describe group", "describe topic"],
      ({ group }) => ({ groups: [{ groupId: group, topics: null }] }),
      {
        version: 9,
        lists: "topic",
      },
    ),
  ],
  OffsetDelete: rule(schemas.OffsetDelete, ["delete group", "read topic"], ({ group, topic: name }) => ({
    groupId: group,
    topics: [{ name, partitions: [{ partitionIndex: 0 }] }],
  })),
  ListGroups: rule(schemas.ListGroups, ["describe group"], () => ({}), { or: ["describe cluster"], lists: "group" }),
  DescribeGroups: rule(schemas.DescribeGroups, ["describe group"], ({ group }) => ({ groups: [group] })),
  ConsumerGroupDescribe: rule(schemas.ConsumerGroupDescribe, ["describe group"], ({ group }) => ({
    groupIds: [group],
  })),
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
  DescribeProducers: rule(schemas.DescribeProducers, ["read topic"], ({ topic: name }) => ({
    topics: [{ name, partitionIndexes: [0] }],
  })),
  DescribeConfigs: [
    rule(schemas.DescribeConfigs, ["describe-configs topic"], (target) => ({
      resources: [{ ...topicResource(target), configurationKeys: null }],
    })),
    rule(schemas.DescribeConfigs, ["describe-configs group"], (target) => ({
      resources: [{ ...groupResource(target), configurationKeys: null }],
    })),
    rule(schemas.DescribeConfigs, ["describe-configs cluster"], () => ({
      resources: [{ ...brokerResource, configurationKeys: null }],
    })),
  ],
  AlterConfigs: rule(schemas.AlterConfigs, ["alter-configs topic"], (target) => ({
    resources: [{ ...topicResource(target), configs: [retention] }],
  })),
  IncrementalAlterConfigs: [
    rule(schemas.IncrementalAlterConfigs, ["alter-configs topic"], (target) => ({
      resources: [{ ...topicResource(target), configs: [{ ...retention, configOperation: 0 }] }],
    })),
    rule(schemas.IncrementalAlterConfigs, ["alter-configs cluster"], () => ({
      resources: [{ ...brokerResource, configs: [{ name: "log.level", value: "info" }] }],
    })),
    rule(schemas.IncrementalAlterConfigs, ["alter-configs group", "write topic", "read topic"], (target) => ({
      resources: [
        { ...groupResource(target), configs: [{ name: "errors.deadletterqueue.topic.name", value: target.topic }] },
      ],
    })),
  ],
  ListConfigResources: [
    rule(schemas.ListConfigResources, ["describe-configs cluster", "describe topic"], () => ({ resourceTypes: [2] }), {
      lists: "topic",
    }),
    rule(schemas.ListConfigResources, ["describe-configs cluster", "describe group"], () => ({ resourceTypes: [32] }), {
      or: ["describe cluster"],
      lists: "group",
    }),
  ],

  DescribeCluster: rule(schemas.DescribeCluster, "login", () => ({})),
  DescribeQuorum: rule(schemas.DescribeQuorum, ["describe cluster"], () => ({
    topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
  })),
  UnregisterBroker: rule(schemas.UnregisterBroker, ["alter cluster"], () => ({ brokerId: 9 })),
  DescribeLogDirs: rule(schemas.DescribeLogDirs, ["describe cluster", "describe topic"], () => ({ topics: null }), {
    lists: "topic",
  }),
  AlterReplicaLogDirs: rule(schemas.AlterReplicaLogDirs, ["alter cluster", "describe topic"], ({ topic: name }) => ({
    dirs: [{ path: "/elsewhere", topics: [{ name, partitions: [0] }] }],
  })),
  ElectLeaders: rule(schemas.ElectLeaders, ["alter cluster", "describe topic"], ({ topic }) => ({
    topicPartitions: [{ topic, partitions: [0] }],
  })),
  AlterPartitionReassignments: rule(
    schemas.AlterPartitionReassignments,
    ["alter cluster", "describe topic"],
    ({ topic: name }) => ({
      topics: [{ name, partitions: [{ partitionIndex: 0, replicas: [1] }] }],
    }),
  ),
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
  DeleteAcls: rule(schemas.DeleteAcls, ["alter cluster"], () => ({
    filters: [{ ...anyAcl, principalFilter: "User:bystander" }],
  })),
  DescribeUserScramCredentials: rule(schemas.DescribeUserScramCredentials, ["describe cluster"], () => ({
    users: null,
  })),
  AlterUserScramCredentials: rule(schemas.AlterUserScramCredentials, ["alter cluster"], ({ topic: name }) => ({
    upsertions: [
      { name, mechanism: 1, iterations: 4096, salt: new Uint8Array(16), saltedPassword: new Uint8Array(32) },
    ],
  })),
  DescribeClientQuotas: rule(schemas.DescribeClientQuotas, ["describe-configs cluster"], () => ({})),
  AlterClientQuotas: rule(schemas.AlterClientQuotas, ["alter-configs cluster"], ({ topic }) => ({
    entries: [
      {
        entity: [{ entityType: "user", entityName: topic }],
        ops: [{ key: "producer_byte_rate", value: 1_000, remove: false }],
      },
    ],
  })),
};

// Wire layout of ConsumerGroupHeartbeat.

export const ConsumerGroupHeartbeat = {
  name: "ConsumerGroupHeartbeat",
  key: 68,
  versions: { min: 0, max: 1 },
  flexibleSince: 0,
  request: {
    groupId: "string",
    memberId: "string",
    memberEpoch: "int32",
    instanceId: { type: "string", nullable: true, default: null },
    rackId: { type: "string", nullable: true, default: null },
    rebalanceTimeoutMs: { type: "int32", default: -1 },
    subscribedTopicNames: { arrayOf: "string", nullable: true, default: null },
    subscribedTopicRegex: { type: "string", since: 1, nullable: true, default: null },
    serverAssignor: { type: "string", nullable: true, default: null },
    topicPartitions: { nullable: true, default: null, arrayOf: { topicId: "uuid", partitions: { arrayOf: "int32" } } },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true, default: null },
    memberId: { type: "string", nullable: true, default: null },
    memberEpoch: "int32",
    heartbeatIntervalMs: "int32",
    assignment: {
      nullable: true,
      default: null,
      type: { topicPartitions: { arrayOf: { topicId: "uuid", partitions: { arrayOf: "int32" } } } },
    },
  },
} as const;

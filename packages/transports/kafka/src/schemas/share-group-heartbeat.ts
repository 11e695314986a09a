// Wire layout of ShareGroupHeartbeat.

export const ShareGroupHeartbeat = {
  name: "ShareGroupHeartbeat",
  key: 76,
  versions: { min: 1, max: 1 },
  flexibleSince: 0,
  request: {
    groupId: "string",
    memberId: "string",
    memberEpoch: "int32",
    rackId: { type: "string", nullable: true, default: null },
    subscribedTopicNames: { arrayOf: "string", nullable: true, default: null },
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

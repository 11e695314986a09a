// Wire layout of DescribeTopicPartitions.

export const DescribeTopicPartitions = {
  name: "DescribeTopicPartitions",
  key: 75,
  versions: { min: 0, max: 0 },
  flexibleSince: 0,
  request: {
    topics: { arrayOf: { name: "string" } },
    responsePartitionLimit: { type: "int32", default: 2000 },
    cursor: { nullable: true, default: null, type: { topicName: "string", partitionIndex: "int32" } },
  },
  response: {
    throttleTimeMs: "int32",
    topics: {
      arrayOf: {
        errorCode: "int16",
        name: { type: "string", nullable: true },
        topicId: "uuid",
        isInternal: "boolean",
        partitions: {
          arrayOf: {
            errorCode: "int16",
            partitionIndex: "int32",
            leaderId: "int32",
            leaderEpoch: { type: "int32", default: -1 },
            replicaNodes: { arrayOf: "int32" },
            isrNodes: { arrayOf: "int32" },
            eligibleLeaderReplicas: { arrayOf: "int32", nullable: true, default: null },
            lastKnownElr: { arrayOf: "int32", nullable: true, default: null },
            offlineReplicas: { arrayOf: "int32" },
          },
        },
        topicAuthorizedOperations: { type: "int32", default: -2147483648 },
      },
    },
    nextCursor: { nullable: true, default: null, type: { topicName: "string", partitionIndex: "int32" } },
  },
} as const;

// Wire layout of Metadata.

export const Metadata = {
  name: "Metadata",
  key: 3,
  versions: { min: 0, max: 13 },
  flexibleSince: 9,
  request: {
    topics: {
      nullable: { since: 1 },
      arrayOf: { topicId: { type: "uuid", since: 10 }, name: { type: "string", nullable: { since: 10 } } },
    },
    allowAutoTopicCreation: { type: "boolean", since: 4, default: true },
    includeClusterAuthorizedOperations: { type: "boolean", since: 8, until: 10 },
    includeTopicAuthorizedOperations: { type: "boolean", since: 8 },
  },
  response: {
    throttleTimeMs: { type: "int32", since: 3 },
    brokers: {
      arrayOf: {
        nodeId: "int32",
        host: "string",
        port: "int32",
        rack: { type: "string", since: 1, nullable: true, default: null },
      },
    },
    clusterId: { type: "string", since: 2, nullable: true, default: null },
    controllerId: { type: "int32", since: 1, default: -1 },
    topics: {
      arrayOf: {
        errorCode: "int16",
        name: { type: "string", nullable: { since: 12 } },
        topicId: { type: "uuid", since: 10 },
        isInternal: { type: "boolean", since: 1 },
        partitions: {
          arrayOf: {
            errorCode: "int16",
            partitionIndex: "int32",
            leaderId: "int32",
            leaderEpoch: { type: "int32", since: 7, default: -1 },
            replicaNodes: { arrayOf: "int32" },
            isrNodes: { arrayOf: "int32" },
            offlineReplicas: { arrayOf: "int32", since: 5 },
          },
        },
        topicAuthorizedOperations: { type: "int32", since: 8, default: -2147483648 },
      },
    },
    clusterAuthorizedOperations: { type: "int32", since: 8, until: 10, default: -2147483648 },
    errorCode: { type: "int16", since: 13 },
  },
} as const;

// Wire layout of DescribeQuorum.

export const DescribeQuorum = {
  name: "DescribeQuorum",
  key: 55,
  versions: { min: 0, max: 2 },
  flexibleSince: 0,
  request: { topics: { arrayOf: { topicName: "string", partitions: { arrayOf: { partitionIndex: "int32" } } } } },
  response: {
    errorCode: "int16",
    errorMessage: { type: "string", since: 2, nullable: true },
    topics: {
      arrayOf: {
        topicName: "string",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            errorCode: "int16",
            errorMessage: { type: "string", since: 2, nullable: true },
            leaderId: "int32",
            leaderEpoch: "int32",
            highWatermark: "int64",
            currentVoters: {
              arrayOf: {
                replicaId: "int32",
                replicaDirectoryId: { type: "uuid", since: 2 },
                logEndOffset: "int64",
                lastFetchTimestamp: { type: "int64", since: 1, default: -1 },
                lastCaughtUpTimestamp: { type: "int64", since: 1, default: -1 },
              },
            },
            observers: {
              arrayOf: {
                replicaId: "int32",
                replicaDirectoryId: { type: "uuid", since: 2 },
                logEndOffset: "int64",
                lastFetchTimestamp: { type: "int64", since: 1, default: -1 },
                lastCaughtUpTimestamp: { type: "int64", since: 1, default: -1 },
              },
            },
          },
        },
      },
    },
    nodes: {
      since: 2,
      arrayOf: { nodeId: "int32", listeners: { arrayOf: { name: "string", host: "string", port: "uint16" } } },
    },
  },
} as const;

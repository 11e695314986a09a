// Wire layout of ListOffsets.

export const ListOffsets = {
  name: "ListOffsets",
  key: 2,
  versions: { min: 1, max: 11 },
  flexibleSince: 6,
  request: {
    replicaId: "int32",
    isolationLevel: { type: "int8", since: 2 },
    topics: {
      arrayOf: {
        name: "string",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            currentLeaderEpoch: { type: "int32", since: 4, default: -1 },
            timestamp: "int64",
          },
        },
      },
    },
    timeoutMs: { type: "int32", since: 10 },
  },
  response: {
    throttleTimeMs: { type: "int32", since: 2 },
    topics: {
      arrayOf: {
        name: "string",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            errorCode: "int16",
            timestamp: { type: "int64", default: -1 },
            offset: { type: "int64", default: -1 },
            leaderEpoch: { type: "int32", since: 4, default: -1 },
          },
        },
      },
    },
  },
} as const;

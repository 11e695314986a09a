// Wire layout of OffsetForLeaderEpoch.

export const OffsetForLeaderEpoch = {
  name: "OffsetForLeaderEpoch",
  key: 23,
  versions: { min: 2, max: 4 },
  flexibleSince: 4,
  request: {
    replicaId: { type: "int32", since: 3, default: -2 },
    topics: {
      arrayOf: {
        topic: "string",
        partitions: {
          arrayOf: { partition: "int32", currentLeaderEpoch: { type: "int32", default: -1 }, leaderEpoch: "int32" },
        },
      },
    },
  },
  response: {
    throttleTimeMs: "int32",
    topics: {
      arrayOf: {
        topic: "string",
        partitions: {
          arrayOf: {
            errorCode: "int16",
            partition: "int32",
            leaderEpoch: { type: "int32", default: -1 },
            endOffset: { type: "int64", default: -1 },
          },
        },
      },
    },
  },
} as const;

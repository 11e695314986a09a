// Wire layout of TxnOffsetCommit.

export const TxnOffsetCommit = {
  name: "TxnOffsetCommit",
  key: 28,
  versions: { min: 0, max: 5 },
  flexibleSince: 3,
  request: {
    transactionalId: "string",
    groupId: "string",
    producerId: "int64",
    producerEpoch: "int16",
    generationId: { type: "int32", since: 3, default: -1 },
    memberId: { type: "string", since: 3 },
    groupInstanceId: { type: "string", since: 3, nullable: true, default: null },
    topics: {
      arrayOf: {
        name: "string",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            committedOffset: "int64",
            committedLeaderEpoch: { type: "int32", since: 2, default: -1 },
            committedMetadata: { type: "string", nullable: true },
          },
        },
      },
    },
  },
  response: {
    throttleTimeMs: "int32",
    topics: { arrayOf: { name: "string", partitions: { arrayOf: { partitionIndex: "int32", errorCode: "int16" } } } },
  },
} as const;

// Wire layout of OffsetCommit.

export const OffsetCommit = {
  name: "OffsetCommit",
  key: 8,
  versions: { min: 2, max: 10 },
  flexibleSince: 8,
  request: {
    groupId: "string",
    generationIdOrMemberEpoch: { type: "int32", default: -1 },
    memberId: "string",
    groupInstanceId: { type: "string", since: 7, nullable: true, default: null },
    retentionTimeMs: { type: "int64", until: 4, default: -1 },
    topics: {
      arrayOf: {
        name: { type: "string", until: 9 },
        topicId: { type: "uuid", since: 10 },
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            committedOffset: "int64",
            committedLeaderEpoch: { type: "int32", since: 6, default: -1 },
            committedMetadata: { type: "string", nullable: true },
          },
        },
      },
    },
  },
  response: {
    throttleTimeMs: { type: "int32", since: 3 },
    topics: {
      arrayOf: {
        name: { type: "string", until: 9 },
        topicId: { type: "uuid", since: 10 },
        partitions: { arrayOf: { partitionIndex: "int32", errorCode: "int16" } },
      },
    },
  },
} as const;

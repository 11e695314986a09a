// Wire layout of OffsetFetch.

export const OffsetFetch = {
  name: "OffsetFetch",
  key: 9,
  versions: { min: 1, max: 10 },
  flexibleSince: 6,
  request: {
    groupId: { type: "string", until: 7 },
    topics: { until: 7, nullable: { since: 2 }, arrayOf: { name: "string", partitionIndexes: { arrayOf: "int32" } } },
    groups: {
      since: 8,
      arrayOf: {
        groupId: "string",
        memberId: { type: "string", since: 9, nullable: true, default: null },
        memberEpoch: { type: "int32", since: 9, default: -1 },
        topics: {
          nullable: true,
          arrayOf: {
            name: { type: "string", since: 8, until: 9 },
            topicId: { type: "uuid", since: 10 },
            partitionIndexes: { arrayOf: "int32" },
          },
        },
      },
    },
    requireStable: { type: "boolean", since: 7 },
  },
  response: {
    throttleTimeMs: { type: "int32", since: 3 },
    topics: {
      until: 7,
      arrayOf: {
        name: "string",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            committedOffset: "int64",
            committedLeaderEpoch: { type: "int32", since: 5, until: 7, default: -1 },
            metadata: { type: "string", nullable: true },
            errorCode: "int16",
          },
        },
      },
    },
    errorCode: { type: "int16", since: 2, until: 7 },
    groups: {
      since: 8,
      arrayOf: {
        groupId: "string",
        topics: {
          arrayOf: {
            name: { type: "string", since: 8, until: 9 },
            topicId: { type: "uuid", since: 10 },
            partitions: {
              arrayOf: {
                partitionIndex: "int32",
                committedOffset: "int64",
                committedLeaderEpoch: { type: "int32", default: -1 },
                metadata: { type: "string", nullable: true },
                errorCode: "int16",
              },
            },
          },
        },
        errorCode: "int16",
      },
    },
  },
} as const;

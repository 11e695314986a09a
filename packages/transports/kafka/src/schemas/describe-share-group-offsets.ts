// Wire layout of DescribeShareGroupOffsets.

export const DescribeShareGroupOffsets = {
  name: "DescribeShareGroupOffsets",
  key: 90,
  versions: { min: 0, max: 1 },
  flexibleSince: 0,
  request: {
    groups: {
      arrayOf: {
        groupId: "string",
        topics: { nullable: true, arrayOf: { topicName: "string", partitions: { arrayOf: "int32" } } },
      },
    },
  },
  response: {
    throttleTimeMs: "int32",
    groups: {
      arrayOf: {
        groupId: "string",
        topics: {
          arrayOf: {
            topicName: "string",
            topicId: "uuid",
            partitions: {
              arrayOf: {
                partitionIndex: "int32",
                startOffset: "int64",
                leaderEpoch: "int32",
                lag: { type: "int64", since: 1, default: -1 },
                errorCode: "int16",
                errorMessage: { type: "string", nullable: true, default: null },
              },
            },
          },
        },
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true, default: null },
      },
    },
  },
} as const;

// Wire layout of AlterShareGroupOffsets.

export const AlterShareGroupOffsets = {
  name: "AlterShareGroupOffsets",
  key: 91,
  versions: { min: 0, max: 0 },
  flexibleSince: 0,
  request: {
    groupId: "string",
    topics: {
      arrayOf: { topicName: "string", partitions: { arrayOf: { partitionIndex: "int32", startOffset: "int64" } } },
    },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true, default: null },
    responses: {
      arrayOf: {
        topicName: "string",
        topicId: "uuid",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            errorCode: "int16",
            errorMessage: { type: "string", nullable: true, default: null },
          },
        },
      },
    },
  },
} as const;

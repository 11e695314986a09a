// Wire layout of OffsetDelete.

export const OffsetDelete = {
  name: "OffsetDelete",
  key: 47,
  versions: { min: 0, max: 0 },
  request: {
    groupId: "string",
    topics: { arrayOf: { name: "string", partitions: { arrayOf: { partitionIndex: "int32" } } } },
  },
  response: {
    errorCode: "int16",
    throttleTimeMs: "int32",
    topics: { arrayOf: { name: "string", partitions: { arrayOf: { partitionIndex: "int32", errorCode: "int16" } } } },
  },
} as const;

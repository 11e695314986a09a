// Wire layout of DeleteRecords.

export const DeleteRecords = {
  name: "DeleteRecords",
  key: 21,
  versions: { min: 0, max: 2 },
  flexibleSince: 2,
  request: {
    topics: { arrayOf: { name: "string", partitions: { arrayOf: { partitionIndex: "int32", offset: "int64" } } } },
    timeoutMs: "int32",
  },
  response: {
    throttleTimeMs: "int32",
    topics: {
      arrayOf: {
        name: "string",
        partitions: { arrayOf: { partitionIndex: "int32", lowWatermark: "int64", errorCode: "int16" } },
      },
    },
  },
} as const;

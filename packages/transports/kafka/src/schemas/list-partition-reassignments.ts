// Wire layout of ListPartitionReassignments.

export const ListPartitionReassignments = {
  name: "ListPartitionReassignments",
  key: 46,
  versions: { min: 0, max: 0 },
  flexibleSince: 0,
  request: {
    timeoutMs: { type: "int32", default: 60000 },
    topics: { nullable: true, default: null, arrayOf: { name: "string", partitionIndexes: { arrayOf: "int32" } } },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true },
    topics: {
      arrayOf: {
        name: "string",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            replicas: { arrayOf: "int32" },
            addingReplicas: { arrayOf: "int32" },
            removingReplicas: { arrayOf: "int32" },
          },
        },
      },
    },
  },
} as const;

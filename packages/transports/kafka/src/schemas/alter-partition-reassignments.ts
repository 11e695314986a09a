// Wire layout of AlterPartitionReassignments.

export const AlterPartitionReassignments = {
  name: "AlterPartitionReassignments",
  key: 45,
  versions: { min: 0, max: 1 },
  flexibleSince: 0,
  request: {
    timeoutMs: { type: "int32", default: 60000 },
    allowReplicationFactorChange: { type: "boolean", since: 1, default: true },
    topics: {
      arrayOf: {
        name: "string",
        partitions: {
          arrayOf: { partitionIndex: "int32", replicas: { arrayOf: "int32", nullable: true, default: null } },
        },
      },
    },
  },
  response: {
    throttleTimeMs: "int32",
    allowReplicationFactorChange: { type: "boolean", since: 1, default: true },
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true },
    responses: {
      arrayOf: {
        name: "string",
        partitions: {
          arrayOf: { partitionIndex: "int32", errorCode: "int16", errorMessage: { type: "string", nullable: true } },
        },
      },
    },
  },
} as const;

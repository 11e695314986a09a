// Wire layout of AlterReplicaLogDirs.

export const AlterReplicaLogDirs = {
  name: "AlterReplicaLogDirs",
  key: 34,
  versions: { min: 1, max: 2 },
  flexibleSince: 2,
  request: {
    dirs: { arrayOf: { path: "string", topics: { arrayOf: { name: "string", partitions: { arrayOf: "int32" } } } } },
  },
  response: {
    throttleTimeMs: "int32",
    results: {
      arrayOf: { topicName: "string", partitions: { arrayOf: { partitionIndex: "int32", errorCode: "int16" } } },
    },
  },
} as const;

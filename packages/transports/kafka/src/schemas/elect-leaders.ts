// Wire layout of ElectLeaders.

export const ElectLeaders = {
  name: "ElectLeaders",
  key: 43,
  versions: { min: 0, max: 2 },
  flexibleSince: 2,
  request: {
    electionType: { type: "int8", since: 1 },
    topicPartitions: { nullable: true, arrayOf: { topic: "string", partitions: { arrayOf: "int32" } } },
    timeoutMs: { type: "int32", default: 60000 },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: { type: "int16", since: 1 },
    replicaElectionResults: {
      arrayOf: {
        topic: "string",
        partitionResult: {
          arrayOf: { partitionId: "int32", errorCode: "int16", errorMessage: { type: "string", nullable: true } },
        },
      },
    },
  },
} as const;

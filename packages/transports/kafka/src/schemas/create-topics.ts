// Wire layout of CreateTopics.

export const CreateTopics = {
  name: "CreateTopics",
  key: 19,
  versions: { min: 2, max: 7 },
  flexibleSince: 5,
  request: {
    topics: {
      arrayOf: {
        name: "string",
        numPartitions: "int32",
        replicationFactor: "int16",
        assignments: { arrayOf: { partitionIndex: "int32", brokerIds: { arrayOf: "int32" } } },
        configs: { arrayOf: { name: "string", value: { type: "string", nullable: true } } },
      },
    },
    timeoutMs: { type: "int32", default: 60000 },
    validateOnly: "boolean",
  },
  response: {
    throttleTimeMs: "int32",
    topics: {
      arrayOf: {
        name: "string",
        topicId: { type: "uuid", since: 7 },
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true },
        topicConfigErrorCode: { type: "int16", tag: 0, since: 5 },
        numPartitions: { type: "int32", since: 5, default: -1 },
        replicationFactor: { type: "int16", since: 5, default: -1 },
        configs: {
          since: 5,
          nullable: true,
          arrayOf: {
            name: "string",
            value: { type: "string", nullable: true },
            readOnly: "boolean",
            configSource: { type: "int8", default: -1 },
            isSensitive: "boolean",
          },
        },
      },
    },
  },
} as const;

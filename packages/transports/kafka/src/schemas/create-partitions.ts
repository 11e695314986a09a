// Wire layout of CreatePartitions.

export const CreatePartitions = {
  name: "CreatePartitions",
  key: 37,
  versions: { min: 0, max: 3 },
  flexibleSince: 2,
  request: {
    topics: {
      arrayOf: {
        name: "string",
        count: "int32",
        assignments: { nullable: true, arrayOf: { brokerIds: { arrayOf: "int32" } } },
      },
    },
    timeoutMs: "int32",
    validateOnly: "boolean",
  },
  response: {
    throttleTimeMs: "int32",
    results: {
      arrayOf: { name: "string", errorCode: "int16", errorMessage: { type: "string", nullable: true, default: null } },
    },
  },
} as const;

// Wire layout of DeleteTopics.

export const DeleteTopics = {
  name: "DeleteTopics",
  key: 20,
  versions: { min: 1, max: 6 },
  flexibleSince: 4,
  request: {
    topics: { since: 6, arrayOf: { name: { type: "string", nullable: true, default: null }, topicId: "uuid" } },
    topicNames: { arrayOf: "string", until: 5 },
    timeoutMs: "int32",
  },
  response: {
    throttleTimeMs: "int32",
    responses: {
      arrayOf: {
        name: { type: "string", nullable: { since: 6 } },
        topicId: { type: "uuid", since: 6 },
        errorCode: "int16",
        errorMessage: { type: "string", since: 5, nullable: true, default: null },
      },
    },
  },
} as const;

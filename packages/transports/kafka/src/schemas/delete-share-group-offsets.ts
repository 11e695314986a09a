// Wire layout of DeleteShareGroupOffsets.

export const DeleteShareGroupOffsets = {
  name: "DeleteShareGroupOffsets",
  key: 92,
  versions: { min: 0, max: 0 },
  flexibleSince: 0,
  request: { groupId: "string", topics: { arrayOf: { topicName: "string" } } },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true, default: null },
    responses: {
      arrayOf: {
        topicName: "string",
        topicId: "uuid",
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true, default: null },
      },
    },
  },
} as const;

// Wire layout of Heartbeat.

export const Heartbeat = {
  name: "Heartbeat",
  key: 12,
  versions: { min: 0, max: 4 },
  flexibleSince: 4,
  request: {
    groupId: "string",
    generationId: "int32",
    memberId: "string",
    groupInstanceId: { type: "string", since: 3, nullable: true, default: null },
  },
  response: { throttleTimeMs: { type: "int32", since: 1 }, errorCode: "int16" },
} as const;

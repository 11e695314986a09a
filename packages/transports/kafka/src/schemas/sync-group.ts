// Wire layout of SyncGroup.

export const SyncGroup = {
  name: "SyncGroup",
  key: 14,
  versions: { min: 0, max: 5 },
  flexibleSince: 4,
  request: {
    groupId: "string",
    generationId: "int32",
    memberId: "string",
    groupInstanceId: { type: "string", since: 3, nullable: true, default: null },
    protocolType: { type: "string", since: 5, nullable: true, default: null },
    protocolName: { type: "string", since: 5, nullable: true, default: null },
    assignments: { arrayOf: { memberId: "string", assignment: "bytes" } },
  },
  response: {
    throttleTimeMs: { type: "int32", since: 1 },
    errorCode: "int16",
    protocolType: { type: "string", since: 5, nullable: true, default: null },
    protocolName: { type: "string", since: 5, nullable: true, default: null },
    assignment: "bytes",
  },
} as const;

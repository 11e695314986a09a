// Wire layout of JoinGroup.

export const JoinGroup = {
  name: "JoinGroup",
  key: 11,
  versions: { min: 0, max: 9 },
  flexibleSince: 6,
  request: {
    groupId: "string",
    sessionTimeoutMs: "int32",
    rebalanceTimeoutMs: { type: "int32", since: 1, default: -1 },
    memberId: "string",
    groupInstanceId: { type: "string", since: 5, nullable: true, default: null },
    protocolType: "string",
    protocols: { arrayOf: { name: "string", metadata: "bytes" } },
    reason: { type: "string", since: 8, nullable: true, default: null },
  },
  response: {
    throttleTimeMs: { type: "int32", since: 2 },
    errorCode: "int16",
    generationId: { type: "int32", default: -1 },
    protocolType: { type: "string", since: 7, nullable: true, default: null },
    protocolName: { type: "string", nullable: { since: 7 } },
    leader: "string",
    skipAssignment: { type: "boolean", since: 9 },
    memberId: "string",
    members: {
      arrayOf: {
        memberId: "string",
        groupInstanceId: { type: "string", since: 5, nullable: true, default: null },
        metadata: "bytes",
      },
    },
  },
} as const;

// Wire layout of LeaveGroup.

export const LeaveGroup = {
  name: "LeaveGroup",
  key: 13,
  versions: { min: 0, max: 5 },
  flexibleSince: 4,
  request: {
    groupId: "string",
    memberId: { type: "string", until: 2 },
    members: {
      since: 3,
      arrayOf: {
        memberId: "string",
        groupInstanceId: { type: "string", nullable: true, default: null },
        reason: { type: "string", since: 5, nullable: true, default: null },
      },
    },
  },
  response: {
    throttleTimeMs: { type: "int32", since: 1 },
    errorCode: "int16",
    members: {
      since: 3,
      arrayOf: { memberId: "string", groupInstanceId: { type: "string", nullable: true }, errorCode: "int16" },
    },
  },
} as const;

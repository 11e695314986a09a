// Wire layout of DescribeGroups.

export const DescribeGroups = {
  name: "DescribeGroups",
  key: 15,
  versions: { min: 0, max: 6 },
  flexibleSince: 5,
  request: { groups: { arrayOf: "string" }, includeAuthorizedOperations: { type: "boolean", since: 3 } },
  response: {
    throttleTimeMs: { type: "int32", since: 1 },
    groups: {
      arrayOf: {
        errorCode: "int16",
        errorMessage: { type: "string", since: 6, nullable: true, default: null },
        groupId: "string",
        groupState: "string",
        protocolType: "string",
        protocolData: "string",
        members: {
          arrayOf: {
            memberId: "string",
            groupInstanceId: { type: "string", since: 4, nullable: true, default: null },
            clientId: "string",
            clientHost: "string",
            memberMetadata: "bytes",
            memberAssignment: "bytes",
          },
        },
        authorizedOperations: { type: "int32", since: 3, default: -2147483648 },
      },
    },
  },
} as const;

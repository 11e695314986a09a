// Wire layout of ConsumerGroupDescribe.

import { describedAssignment } from "./common-fields.ts";

export const ConsumerGroupDescribe = {
  name: "ConsumerGroupDescribe",
  key: 69,
  versions: { min: 0, max: 1 },
  flexibleSince: 0,
  request: { groupIds: { arrayOf: "string" }, includeAuthorizedOperations: "boolean" },
  response: {
    throttleTimeMs: "int32",
    groups: {
      arrayOf: {
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true, default: null },
        groupId: "string",
        groupState: "string",
        groupEpoch: "int32",
        assignmentEpoch: "int32",
        assignorName: "string",
        members: {
          arrayOf: {
            memberId: "string",
            instanceId: { type: "string", nullable: true, default: null },
            rackId: { type: "string", nullable: true, default: null },
            memberEpoch: "int32",
            clientId: "string",
            clientHost: "string",
            subscribedTopicNames: { arrayOf: "string" },
            subscribedTopicRegex: { type: "string", nullable: true, default: null },
            assignment: describedAssignment as typeof describedAssignment,
            targetAssignment: describedAssignment as typeof describedAssignment,
            memberType: { type: "int8", since: 1, default: -1 },
          },
        },
        authorizedOperations: { type: "int32", default: -2147483648 },
      },
    },
  },
} as const;

// Wire layout of ShareGroupDescribe.

import { describedAssignment } from "./common-fields.ts";

export const ShareGroupDescribe = {
  name: "ShareGroupDescribe",
  key: 77,
  versions: { min: 1, max: 1 },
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
            rackId: { type: "string", nullable: true, default: null },
            memberEpoch: "int32",
            clientId: "string",
            clientHost: "string",
            subscribedTopicNames: { arrayOf: "string" },
            assignment: describedAssignment as typeof describedAssignment,
          },
        },
        authorizedOperations: { type: "int32", default: -2147483648 },
      },
    },
  },
} as const;

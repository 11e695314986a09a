// Wire layout of ShareAcknowledge.

import { nodeEndpoint } from "./common-fields.ts";

export const ShareAcknowledge = {
  name: "ShareAcknowledge",
  key: 79,
  versions: { min: 1, max: 2 },
  flexibleSince: 0,
  request: {
    groupId: { type: "string", nullable: true, default: null },
    memberId: { type: "string", nullable: true },
    shareSessionEpoch: "int32",
    isRenewAck: { type: "boolean", since: 2 },
    topics: {
      arrayOf: {
        topicId: "uuid",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            acknowledgementBatches: {
              arrayOf: { firstOffset: "int64", lastOffset: "int64", acknowledgeTypes: { arrayOf: "int8" } },
            },
          },
        },
      },
    },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true, default: null },
    acquisitionLockTimeoutMs: { type: "int32", since: 2 },
    responses: {
      arrayOf: {
        topicId: "uuid",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            errorCode: "int16",
            errorMessage: { type: "string", nullable: true, default: null },
            currentLeader: { type: { leaderId: "int32", leaderEpoch: "int32" } },
          },
        },
      },
    },
    nodeEndpoints: { arrayOf: nodeEndpoint as typeof nodeEndpoint },
  },
} as const;

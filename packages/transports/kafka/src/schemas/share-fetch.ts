// Wire layout of ShareFetch.

import { nodeEndpoint } from "./common-fields.ts";

export const ShareFetch = {
  name: "ShareFetch",
  key: 78,
  versions: { min: 1, max: 2 },
  flexibleSince: 0,
  request: {
    groupId: { type: "string", nullable: true, default: null },
    memberId: { type: "string", nullable: true },
    shareSessionEpoch: "int32",
    maxWaitMs: "int32",
    minBytes: "int32",
    maxBytes: { type: "int32", default: 0x7fffffff },
    maxRecords: "int32",
    batchSize: "int32",
    shareAcquireMode: { type: "int8", since: 2 },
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
    forgottenTopicsData: { arrayOf: { topicId: "uuid", partitions: { arrayOf: "int32" } } },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true, default: null },
    acquisitionLockTimeoutMs: "int32",
    responses: {
      arrayOf: {
        topicId: "uuid",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            errorCode: "int16",
            errorMessage: { type: "string", nullable: true, default: null },
            acknowledgeErrorCode: "int16",
            acknowledgeErrorMessage: { type: "string", nullable: true, default: null },
            currentLeader: { type: { leaderId: "int32", leaderEpoch: "int32" } },
            records: "records",
            acquiredRecords: { arrayOf: { firstOffset: "int64", lastOffset: "int64", deliveryCount: "int16" } },
          },
        },
      },
    },
    nodeEndpoints: { arrayOf: nodeEndpoint as typeof nodeEndpoint },
  },
} as const;

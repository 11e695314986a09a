// Wire layout of Produce.

import { nodeEndpoint } from "./common-fields.ts";

export const Produce = {
  name: "Produce",
  key: 0,
  versions: { min: 3, max: 13 },
  flexibleSince: 9,
  request: {
    transactionalId: { type: "string", nullable: true, default: null },
    acks: "int16",
    timeoutMs: "int32",
    topicData: {
      arrayOf: {
        name: { type: "string", until: 12 },
        topicId: { type: "uuid", since: 13 },
        partitionData: { arrayOf: { index: "int32", records: { type: "records", nullable: true } } },
      },
    },
  },
  response: {
    responses: {
      arrayOf: {
        name: { type: "string", until: 12 },
        topicId: { type: "uuid", since: 13 },
        partitionResponses: {
          arrayOf: {
            index: "int32",
            errorCode: "int16",
            baseOffset: "int64",
            logAppendTimeMs: { type: "int64", default: -1 },
            logStartOffset: { type: "int64", since: 5, default: -1 },
            recordErrors: {
              since: 8,
              arrayOf: {
                batchIndex: "int32",
                batchIndexErrorMessage: { type: "string", nullable: true, default: null },
              },
            },
            errorMessage: { type: "string", since: 8, nullable: true, default: null },
            currentLeader: {
              tag: 0,
              since: 10,
              type: { leaderId: { type: "int32", default: -1 }, leaderEpoch: { type: "int32", default: -1 } },
            },
          },
        },
      },
    },
    throttleTimeMs: "int32",
    nodeEndpoints: { tag: 0, since: 10, arrayOf: nodeEndpoint as typeof nodeEndpoint },
  },
} as const;

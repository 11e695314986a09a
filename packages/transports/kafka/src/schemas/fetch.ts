// Wire layout of Fetch.

import { nodeEndpoint } from "./common-fields.ts";

export const Fetch = {
  name: "Fetch",
  key: 1,
  versions: { min: 4, max: 18 },
  flexibleSince: 12,
  request: {
    clusterId: { type: "string", tag: 0, since: 12, nullable: true, default: null },
    replicaId: { type: "int32", until: 14, default: -1 },
    replicaState: {
      tag: 1,
      since: 15,
      type: { replicaId: { type: "int32", default: -1 }, replicaEpoch: { type: "int64", default: -1 } },
    },
    maxWaitMs: "int32",
    minBytes: "int32",
    maxBytes: { type: "int32", default: 0x7fffffff },
    isolationLevel: "int8",
    sessionId: { type: "int32", since: 7 },
    sessionEpoch: { type: "int32", since: 7, default: -1 },
    topics: {
      arrayOf: {
        topic: { type: "string", until: 12 },
        topicId: { type: "uuid", since: 13 },
        partitions: {
          arrayOf: {
            partition: "int32",
            currentLeaderEpoch: { type: "int32", since: 9, default: -1 },
            fetchOffset: "int64",
            lastFetchedEpoch: { type: "int32", since: 12, default: -1 },
            logStartOffset: { type: "int64", since: 5, default: -1 },
            partitionMaxBytes: "int32",
            replicaDirectoryId: { type: "uuid", tag: 0, since: 17 },
            highWatermark: { type: "int64", tag: 1, since: 18, default: 9.223372036854776e18 },
          },
        },
      },
    },
    forgottenTopicsData: {
      since: 7,
      arrayOf: {
        topic: { type: "string", since: 7, until: 12 },
        topicId: { type: "uuid", since: 13 },
        partitions: { arrayOf: "int32" },
      },
    },
    rackId: { type: "string", since: 11 },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: { type: "int16", since: 7 },
    sessionId: { type: "int32", since: 7 },
    responses: {
      arrayOf: {
        topic: { type: "string", until: 12 },
        topicId: { type: "uuid", since: 13 },
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            errorCode: "int16",
            highWatermark: "int64",
            lastStableOffset: { type: "int64", default: -1 },
            logStartOffset: { type: "int64", since: 5, default: -1 },
            divergingEpoch: {
              tag: 0,
              since: 12,
              type: { epoch: { type: "int32", default: -1 }, endOffset: { type: "int64", default: -1 } },
            },
            currentLeader: {
              tag: 1,
              since: 12,
              type: { leaderId: { type: "int32", default: -1 }, leaderEpoch: { type: "int32", default: -1 } },
            },
            snapshotId: {
              tag: 2,
              since: 12,
              type: { endOffset: { type: "int64", default: -1 }, epoch: { type: "int32", default: -1 } },
            },
            abortedTransactions: { nullable: true, arrayOf: { producerId: "int64", firstOffset: "int64" } },
            preferredReadReplica: { type: "int32", since: 11, default: -1 },
            records: { type: "records", nullable: true },
          },
        },
      },
    },
    nodeEndpoints: { tag: 0, since: 16, arrayOf: nodeEndpoint as typeof nodeEndpoint },
  },
} as const;

// Wire layout of AddPartitionsToTxn.

export const AddPartitionsToTxn = {
  name: "AddPartitionsToTxn",
  key: 24,
  versions: { min: 0, max: 5 },
  flexibleSince: 3,
  request: {
    transactions: {
      since: 4,
      arrayOf: {
        transactionalId: "string",
        producerId: "int64",
        producerEpoch: "int16",
        verifyOnly: "boolean",
        topics: { arrayOf: { name: "string", partitions: { arrayOf: "int32" } } },
      },
    },
    v3AndBelowTransactionalId: { type: "string", until: 3 },
    v3AndBelowProducerId: { type: "int64", until: 3 },
    v3AndBelowProducerEpoch: { type: "int16", until: 3 },
    v3AndBelowTopics: { arrayOf: { name: "string", partitions: { arrayOf: "int32" } }, until: 3 },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: { type: "int16", since: 4 },
    resultsByTransaction: {
      since: 4,
      arrayOf: {
        transactionalId: "string",
        topicResults: {
          arrayOf: {
            name: "string",
            resultsByPartition: { arrayOf: { partitionIndex: "int32", partitionErrorCode: "int16" } },
          },
        },
      },
    },
    resultsByTopicV3AndBelow: {
      arrayOf: {
        name: "string",
        resultsByPartition: { arrayOf: { partitionIndex: "int32", partitionErrorCode: "int16" } },
      },
      until: 3,
    },
  },
} as const;

// Wire layout of DescribeTransactions.

export const DescribeTransactions = {
  name: "DescribeTransactions",
  key: 65,
  versions: { min: 0, max: 0 },
  flexibleSince: 0,
  request: { transactionalIds: { arrayOf: "string" } },
  response: {
    throttleTimeMs: "int32",
    transactionStates: {
      arrayOf: {
        errorCode: "int16",
        transactionalId: "string",
        transactionState: "string",
        transactionTimeoutMs: "int32",
        transactionStartTimeMs: "int64",
        producerId: "int64",
        producerEpoch: "int16",
        topics: { arrayOf: { topic: "string", partitions: { arrayOf: "int32" } } },
      },
    },
  },
} as const;

// Wire layout of DescribeProducers.

export const DescribeProducers = {
  name: "DescribeProducers",
  key: 61,
  versions: { min: 0, max: 0 },
  flexibleSince: 0,
  request: { topics: { arrayOf: { name: "string", partitionIndexes: { arrayOf: "int32" } } } },
  response: {
    throttleTimeMs: "int32",
    topics: {
      arrayOf: {
        name: "string",
        partitions: {
          arrayOf: {
            partitionIndex: "int32",
            errorCode: "int16",
            errorMessage: { type: "string", nullable: true, default: null },
            activeProducers: {
              arrayOf: {
                producerId: "int64",
                producerEpoch: "int32",
                lastSequence: { type: "int32", default: -1 },
                lastTimestamp: { type: "int64", default: -1 },
                coordinatorEpoch: "int32",
                currentTxnStartOffset: { type: "int64", default: -1 },
              },
            },
          },
        },
      },
    },
  },
} as const;

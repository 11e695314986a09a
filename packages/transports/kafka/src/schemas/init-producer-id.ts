// Wire layout of InitProducerId.

export const InitProducerId = {
  name: "InitProducerId",
  key: 22,
  versions: { min: 0, max: 6 },
  flexibleSince: 2,
  request: {
    transactionalId: { type: "string", nullable: true },
    transactionTimeoutMs: "int32",
    producerId: { type: "int64", since: 3, default: -1 },
    producerEpoch: { type: "int16", since: 3, default: -1 },
    enable2Pc: { type: "boolean", since: 6 },
    keepPreparedTxn: { type: "boolean", since: 6 },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    producerId: { type: "int64", default: -1 },
    producerEpoch: "int16",
    ongoingTxnProducerId: { type: "int64", since: 6, default: -1 },
    ongoingTxnProducerEpoch: { type: "int16", since: 6, default: -1 },
  },
} as const;

// Wire layout of EndTxn.

export const EndTxn = {
  name: "EndTxn",
  key: 26,
  versions: { min: 0, max: 5 },
  flexibleSince: 3,
  request: { transactionalId: "string", producerId: "int64", producerEpoch: "int16", committed: "boolean" },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    producerId: { type: "int64", since: 5, default: -1 },
    producerEpoch: { type: "int16", since: 5, default: -1 },
  },
} as const;

// Wire layout of AddOffsetsToTxn.

export const AddOffsetsToTxn = {
  name: "AddOffsetsToTxn",
  key: 25,
  versions: { min: 0, max: 4 },
  flexibleSince: 3,
  request: { transactionalId: "string", producerId: "int64", producerEpoch: "int16", groupId: "string" },
  response: { throttleTimeMs: "int32", errorCode: "int16" },
} as const;

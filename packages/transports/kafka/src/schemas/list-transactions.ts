// Wire layout of ListTransactions.

export const ListTransactions = {
  name: "ListTransactions",
  key: 66,
  versions: { min: 0, max: 2 },
  flexibleSince: 0,
  request: {
    stateFilters: { arrayOf: "string" },
    producerIdFilters: { arrayOf: "int64" },
    durationFilter: { type: "int64", since: 1, default: -1 },
    transactionalIdPattern: { type: "string", since: 2, nullable: true, default: null },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    unknownStateFilters: { arrayOf: "string" },
    transactionStates: { arrayOf: { transactionalId: "string", producerId: "int64", transactionState: "string" } },
  },
} as const;

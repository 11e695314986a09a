// Errors of transactions.

export const transactionErrors = {
  INVALID_PRODUCER_ID_MAPPING: {
    code: 49,
    retriable: false,
    about: "The transactional id has expired or has another producer id. Initialize the producer again.",
  },
  INVALID_TRANSACTION_TIMEOUT: {
    code: 50,
    retriable: false,
    about: "The transaction timeout is outside the broker's range. Lower it, or raise transaction.max.timeout.ms.",
  },
  CONCURRENT_TRANSACTIONS: {
    code: 51,
    retriable: true,
    about: "The previous transaction of this id is still being completed. Retry.",
  },
  OPERATION_NOT_ATTEMPTED: {
    code: 55,
    retriable: false,
    about: "Another item of the same request failed. Fix that one and retry.",
  },
  TRANSACTION_COORDINATOR_FENCED: {
    code: 52,
    retriable: false,
    about: "A newer coordinator has taken over this transaction.",
  },
  UNSTABLE_OFFSET_COMMIT: {
    code: 88,
    retriable: true,
    about: "An open transaction may still change the group's offsets. Retry; `varve txn ls` shows open transactions.",
  },
  PRODUCER_FENCED: {
    code: 90,
    retriable: false,
    about: "A newer producer uses this transactional id. Stop this one, and give each process its own id.",
  },
  TRANSACTIONAL_ID_NOT_FOUND: {
    code: 105,
    retriable: false,
    about: "The transactional id does not exist. `varve txn ls` lists the ids.",
  },
  TRANSACTION_ABORTABLE: {
    code: 120,
    retriable: false,
    about: "The transaction cannot commit. Abort it and run it again.",
  },
} as const;

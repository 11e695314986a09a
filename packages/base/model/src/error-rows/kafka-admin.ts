// Errors of Kafka's requests about log directories and endpoints.

export const kafkaAdminErrors = {
  REPLICA_NOT_AVAILABLE: { code: 9, retriable: true, about: "The broker has no replica of the partition." },
  LOG_DIR_NOT_FOUND: { code: 57, retriable: false, about: "The path is not the broker's data directory." },
  MISMATCHED_ENDPOINT_TYPE: {
    code: 114,
    retriable: false,
    about: "A request for a controller was sent to a broker, or the reverse. Check the address.",
  },
  UNSUPPORTED_ENDPOINT_TYPE: { code: 115, retriable: false, about: "The requested endpoint type is not supported." },
} as const;

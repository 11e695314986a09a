// The error codes that trigger a metadata refresh.

import type { ErrorCode } from "@varve/model";

const staleCodes: ReadonlySet<ErrorCode> = new Set([
  "LEADER_NOT_AVAILABLE",
  "NOT_LEADER_OR_FOLLOWER",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_LEADER_EPOCH",
  "UNKNOWN_TOPIC_ID",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "INCONSISTENT_TOPIC_ID",
  "KAFKA_STORAGE_ERROR",
  "NETWORK_EXCEPTION",
  "BROKER_NOT_AVAILABLE",
]);

export function isStaleMetadataError(code: ErrorCode): boolean {
  return staleCodes.has(code);
}

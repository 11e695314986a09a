// Kafka clients treat an unexpected partition error as fatal, even a retriable one. This maps
// Varve's errors to those that Kafka returns from the data APIs.

import { type ErrorCode, errorTable } from "@varve/model";
import { errorNumber } from "../values.ts";

const expectedByAll: readonly ErrorCode[] = [
  "UNKNOWN_TOPIC_OR_PARTITION",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_LEADER_EPOCH",
];

/**
 * Maps a partition's error to the code for a Kafka client. Unexpected transient errors become
 * NOT_LEADER_OR_FOLLOWER, on which every client refreshes its metadata and retries.
 * @param expected further retriable errors that this API version may return.
 */
export function partitionError(code: ErrorCode, expected: readonly ErrorCode[] = []): number {
  if (expected.includes(code) || expectedByAll.includes(code)) return errorNumber(code);
  if (code === "UNKNOWN_TOPIC_ID") return errorNumber("UNKNOWN_TOPIC_OR_PARTITION");
  return errorNumber(errorTable[code].retriable || code === "BROKER_NOT_AVAILABLE" ? "NOT_LEADER_OR_FOLLOWER" : code);
}

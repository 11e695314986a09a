// Turns read errors into per-partition failures, so that one bad sector does not fail a whole
// request.

import type { ReadResult } from "@varve/log";
import { type Failure, failureOf } from "@varve/model";
import type { Leadership } from "@varve/partition";
import { DiskError } from "@varve/runtime";

/** Rethrows anything other than a disk or cluster error. */
export function unreadable(error: unknown): Failure {
  if (error instanceof DiskError) return { code: "KAFKA_STORAGE_ERROR", message: error.message };
  return failureOf(error);
}

/**
 * Retriable if another in-sync replica can take over. Otherwise CORRUPT_MESSAGE, so that the
 * consumer can skip the range.
 */
export function corruptionFailure(
  { inSyncReplicas }: Leadership,
  { error }: ReadResult & { readonly kind: "damaged" },
): Failure {
  return { code: inSyncReplicas.length > 1 ? "KAFKA_STORAGE_ERROR" : "CORRUPT_MESSAGE", message: error.message };
}

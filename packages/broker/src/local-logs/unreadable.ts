// Turns read errors into per-partition failures, so that one bad sector does not fail a whole
// request.

import type { ReadResult } from "@varve/log";
import { type Failure, failureOf, type PartitionId } from "@varve/model";
import { DiskError } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";

/** Turns a log read's disk or cluster error into a per-partition failure. Rethrows any other error. */
export function unreadable(error: unknown): Failure {
  if (error instanceof DiskError) return { code: "KAFKA_STORAGE_ERROR", message: error.message };
  return failureOf(error);
}

/**
 * The error for a read that met corrupt records. It is retriable while a repair is expected, and otherwise
 * CORRUPT_MESSAGE, so that the consumer can skip the range.
 */
export function corruptionFailure(
  { repairs }: Pick<BrokerContext, "repairs">,
  id: PartitionId,
  { error, from }: ReadResult & { readonly kind: "damaged" },
): Failure {
  return { code: repairs?.isExpected(id, from) ? "KAFKA_STORAGE_ERROR" : "CORRUPT_MESSAGE", message: error.message };
}

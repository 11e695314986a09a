// Describes a partition whose end offset stays unknown until more replicas are in sync.

import type { Failure } from "./errors.ts";
import { nodeOfBroker } from "./extra-brokers.ts";
import type { NodeId } from "./ids.ts";
import type { Offset } from "./offset.ts";

/**
 * Why a partition's end is not known. A leader that starts below `min.insync.replicas` cannot tell which of its
 * last records were acknowledged, and may not commit them. The end lies between `highWatermark` and `logEnd`.
 */
export interface PendingEnd {
  /** The records below this offset are known to be committed, and can be read. */
  readonly highWatermark: Offset;
  /** No record at or above this offset was acknowledged with `acks: "all"`. */
  readonly logEnd: Offset;
  /** How many replicas must be in sync before the other records can be read. */
  readonly minInSync: number;
  /** The brokers whose replicas are out of sync. */
  readonly awaitedBrokers: readonly NodeId[];
}

/** Builds the error for a read that needs the end of this partition. Its message says which node to start. */
export function pendingEndFailure(topic: string, partition: number, end: PendingEnd): Failure {
  const { highWatermark, minInSync, awaitedBrokers } = end;
  const nodes = awaitedBrokers.map((id) => `node ${nodeOfBroker(id)}`).join(" or ");
  return {
    code: "OFFSET_NOT_AVAILABLE",
    message: `${topic}-${partition} has fewer replicas in sync than min.insync.replicas=${minInSync}, so it can be read only below offset ${highWatermark}; start ${nodes}, or see \`varve cluster health\` if it is running`,
    details: { reason: "min.insync.replicas", limit: minInSync, awaitedBrokers },
  };
}

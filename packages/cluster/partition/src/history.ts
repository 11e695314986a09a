// A partition's records as clients see them. Replication uses the local log instead.

import type { PartitionLog } from "@varve/log";

/**
 * The records that clients can read: the local log, or on the leader of a tiered partition, the remote segments
 * followed by the local log.
 */
export type LogHistory = Pick<PartitionLog, "logStart" | "read" | "readCommitted" | "findByTime" | "endOfEpoch">;

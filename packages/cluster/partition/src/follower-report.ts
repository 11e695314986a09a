// What a leader knows of each follower's log.

import type { Offset } from "@varve/model";
import type { ReplicaEnds } from "./high-watermark.ts";

/** The offsets that a follower reports. */
export interface FollowerEnds extends ReplicaEnds {
  /** The follower's durable log start offset. */
  readonly logStart?: Offset;
  /** The offset below which the follower's log is compacted. Absent until it has been. */
  readonly cleanedOffset?: Offset;
}

/** A follower's latest report in this epoch, made after its log matched the leader's. */
export interface FollowerReport extends ReplicaEnds {
  readonly incarnation: string;
  logEnd: Offset;
  durableEnd: Offset;
  /** The follower's durable log start offset; undefined if it has not reported one. */
  logStart: Offset | undefined;
  cleanedOffset: number;
  /** Whether the follower is replicating this partition on an open stream. */
  isReplicating: boolean;
  /** How often in a row the follower has failed to append at `logEnd`. */
  failedAppends: number;
}

/**
 * After how many failed appends in a row a follower counts as stuck. With their backoff they take about 600 ms,
 * within which a transient error passes.
 */
const failedAppendsMax = 6;

/** Whether the follower responds but cannot append, as on a full disk. */
export function isStuck(report: FollowerReport | undefined): boolean {
  return report !== undefined && report.failedAppends >= failedAppendsMax;
}

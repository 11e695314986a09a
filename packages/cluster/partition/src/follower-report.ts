// What a leader knows of each follower's log.

import type { Offset } from "@varve/model";
import type { ReplicaEnds } from "./high-watermark.ts";

/** The offsets that a follower reports. */
export interface FollowerEnds extends ReplicaEnds {
  /** The follower's durable log start offset. */
  readonly logStart?: Offset;
  /** Absent until its log has been compacted. */
  readonly cleanedOffset?: Offset;
}

/** A follower's latest report in this epoch, made after its log matched the leader's. */
export interface FollowerReport extends ReplicaEnds {
  readonly incarnation: string;
  logEnd: Offset;
  durableEnd: Offset;
  /** Undefined if not reported. */
  logStart: Offset | undefined;
  cleanedOffset: number;
  /** The follower is replicating this partition on an open stream. */
  isReplicating: boolean;
  /** How often in a row it has failed to append at `logEnd`. */
  failedAppends: number;
}

/** With their backoff these take about 600 ms, within which a transient error passes. */
const failedAppendsMax = 6;

/** Whether the follower responds but cannot append, as on a full disk. */
export function isStuck(report: FollowerReport | undefined): boolean {
  return report !== undefined && report.failedAppends >= failedAppendsMax;
}

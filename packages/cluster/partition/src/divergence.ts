// Finds where a follower's log diverges from its leader's, by leader epoch and never by high
// watermark (KIP-101, KIP-279). The leader compares and the follower truncates until they match.

import type { PartitionLog } from "@varve/log";
import type { Offset } from "@varve/model";

export type ComparedLog = Pick<PartitionLog, "logStart" | "logEnd" | "endOfEpoch">;

export interface FollowerPosition {
  /** The epoch of the last batch; undefined if the log is empty. */
  readonly lastEpoch: number | undefined;
  readonly logEnd: Offset;
}

/**
 * Where a follower's log diverges from its leader's: an epoch, and the offset at which it ends on the leader. See
 * the "diverging" `LeaderEntry`.
 */
export interface Divergence {
  readonly epoch: number | undefined;
  readonly endOffset: Offset;
}

export type Comparison =
  /** The follower's log is a prefix of the leader's. */
  | { readonly kind: "matches" }
  | ({ readonly kind: "diverging" } & Divergence)
  | { readonly kind: "out-of-range"; readonly logStart: Offset };

/**
 * Compares a follower's log with the leader's. It runs on the leader, and only in the epoch that the follower
 * named: in another, its own log may be truncated.
 */
export function comparePosition(leader: ComparedLog, { lastEpoch, logEnd }: FollowerPosition): Comparison {
  const { logStart } = leader;
  if (logEnd < logStart) return { kind: "out-of-range", logStart };
  if (lastEpoch === undefined)
    return logEnd <= leader.logEnd ? { kind: "matches" } : { kind: "out-of-range", logStart };
  const end = leader.endOfEpoch(lastEpoch);
  if (end === undefined) return { kind: "diverging", epoch: undefined, endOffset: logStart };
  // One leader wrote an epoch's batches in order, so a matching last batch implies a matching
  // prefix.
  if (end.epoch === lastEpoch && logEnd <= end.endOffset) return { kind: "matches" };
  return { kind: "diverging", ...end };
}

export type Truncation =
  | { readonly kind: "truncate"; readonly end: Offset }
  /** Discards the whole log and restarts it at `start`. */
  | { readonly kind: "reset"; readonly start: Offset };

/**
 * Decides how a follower truncates its log after a divergence.
 * @returns undefined if the leader's response is inconsistent, because this log has nothing past the divergence.
 */
export function truncationFor(follower: ComparedLog, { epoch, endOffset }: Divergence): Truncation | undefined {
  if (epoch === undefined) return { kind: "reset", start: endOffset };
  const ownEnd = follower.endOfEpoch(epoch)?.endOffset ?? follower.logStart;
  const end = Math.min(endOffset, ownEnd) as Offset;
  if (end >= follower.logEnd) return undefined;
  return end > follower.logStart ? { kind: "truncate", end } : { kind: "reset", start: end };
}

// Messages of the replication stream, which carries all partitions between one leader and follower.
//
// 1. The follower sends a "position" for each partition.
// 2. The leader responds "diverging" or "out-of-range" (the follower truncates and starts over), or
// "refused", or pushes batches from that position on.
// 3. The follower appends, syncs and sends "progress", which advances the high watermark.
//
// Both sides drop entries whose leader epoch or generation is not current.

import type { Failure, Offset, PartitionId } from "@varve/model";

/** The header of every entry on a replication stream: the partition and leader epoch that it is about. */
export interface ReplicationSubject {
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /**
   * The number of the follower's latest "position" entry for this partition, by which outdated entries are
   * recognized. Each stream has one counter, starting at 1.
   */
  readonly generation: number;
}

export type FollowerEntry =
  /** Starts or restarts replication at `logEnd`. */
  | (ReplicationSubject & {
      readonly kind: "position";
      /** The epoch of the follower's last batch; undefined if its log is empty. */
      readonly lastEpoch: number | undefined;
      readonly logEnd: Offset;
      readonly durableEnd: Offset;
      readonly logStart?: Offset;
      readonly cleanedOffset?: Offset;
    })
  /** Reports how far the follower has appended and fsynced. */
  | (ReplicationSubject & {
      readonly kind: "progress";
      readonly logEnd: Offset;
      readonly durableEnd: Offset;
      /** The follower's durable log start offset, if it reports one. */
      readonly logStart?: Offset;
      /** The offset below which the follower's log is compacted; absent if it never was. */
      readonly cleanedOffset?: Offset;
    })
  /** Stops replicating the partition on this stream. */
  | (ReplicationSubject & { readonly kind: "leave" });

export interface FollowerMessage {
  readonly entries: readonly FollowerEntry[];
  /** Additional batch bytes the leader may send. A stream starts with no credit. */
  readonly creditBytes: number;
}

export type LeaderEntry =
  /** Batches that continue the follower's log. An entry without batches updates the watermarks. */
  | (ReplicationSubject & {
      readonly kind: "batches";
      /** The leader's high watermark, below which records are committed. */
      readonly highWatermark: Offset;
      readonly logStart: Offset;
      /** The highest and lowest compaction progress among all replicas; absent if none has begun. */
      readonly cleaning?: { readonly targetOffset: Offset; readonly cleanedByAll: Offset };
      /** The result of `PartitionLog.exportWriteTimes`. Sent at most once for a position, before its batches. */
      readonly writeTimes?: Uint8Array;
      /** Concatenated whole batches. Shared memory on the leader: do not modify. */
      readonly chunks: readonly Uint8Array[];
      readonly byteLength: number;
    })
  /**
   * The logs diverge after `endOffset`, where `epoch` ends on the leader. `epoch` is the leader's
   * largest epoch not above the follower's last. If there is none, the follower discards its whole
   * log. See KIP-101 and KIP-279.
   */
  | (ReplicationSubject & {
      readonly kind: "diverging";
      readonly epoch: number | undefined;
      readonly endOffset: Offset;
    })
  /** The follower's log end is outside the leader's log. It must restart at `logStart`. */
  | (ReplicationSubject & { readonly kind: "out-of-range"; readonly logStart: Offset })
  /**
   * The leader cannot serve the partition in this epoch. The follower retries after a backoff or a
   * metadata change.
   */
  | (ReplicationSubject & { readonly kind: "refused"; readonly failure: Failure });

export interface LeaderMessage {
  readonly entries: readonly LeaderEntry[];
}

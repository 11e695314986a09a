// How a follower's broker copies what a leader's broker holds: one stream between the two, all partitions that they share on it.
//
//   follower: "position" of each partition ► leader compares: "diverging" or "out-of-range" (the follower cuts, and says its position again with the
//   next generation), "refused", or batches from there on, as they are appended ► follower appends, syncs, says "progress" ► high watermark
//
// Every entry bears the leader epoch and the generation that it is about. What bears another than the present one is dropped, by either side.

import type { Failure, Offset, PartitionId } from "@varve/model";

/** What a message is about. */
export interface ReplicationSubject {
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** Of the position that the follower has said last of this partition. Counts up from 1 with each one on this stream, whichever partition it is of. */
  readonly generation: number;
}

export type FollowerEntry =
  /** The follower begins here, or again: it takes batches from `logEnd` on. */
  | (ReplicationSubject & {
      readonly kind: "position";
      /** Of the last batch in its log; undefined when the log is empty. */
      readonly lastEpoch: number | undefined;
      readonly logEnd: Offset;
      readonly durableEnd: Offset;
      readonly logStart?: Offset;
      readonly cleanedOffset?: Offset;
    })
  /** How far its log has come, and how far its disk: nothing below is lost to a power cut. */
  | (ReplicationSubject & {
      readonly kind: "progress";
      readonly logEnd: Offset;
      readonly durableEnd: Offset;
      /** Everything below it is deleted there for good; absent from who does not say it. */
      readonly logStart?: Offset;
      /** Its log is compacted below this offset; absent if it never was. */
      readonly cleanedOffset?: Offset;
    })
  /** It follows this partition here no longer. */
  | (ReplicationSubject & { readonly kind: "leave" });

export interface FollowerMessage {
  readonly entries: readonly FollowerEntry[];
  /** Bytes of batches that the leader may send more than before. A stream begins without any. */
  readonly creditBytes: number;
}

export type LeaderEntry =
  /** Batches that continue at the follower's log end; without any, only the watermarks have changed. */
  | (ReplicationSubject & {
      readonly kind: "batches";
      /** Records below it are committed. */
      readonly highWatermark: Offset;
      readonly logStart: Offset;
      /** The highest and lowest compaction progress among all replicas; absent if none has begun. */
      readonly cleaning?: { readonly targetOffset: Offset; readonly cleanedByAll: Offset };
      /** Whole batches back to back. Shared memory at the leader: not to be changed. */
      readonly chunks: readonly Uint8Array[];
      readonly byteLength: number;
    })
  /**
   * The logs differ behind `endOffset`, where the leader's batches of `epoch` and of those before it end. `epoch` is the follower's last one or the
   * largest below it that the leader knows; undefined when it knows none: then the follower's whole log goes. Source: KIP-101, KIP-279.
   */
  | (ReplicationSubject & { readonly kind: "diverging"; readonly epoch: number | undefined; readonly endOffset: Offset })
  /** The follower's end lies below the leader's start: it begins again at `logStart`. */
  | (ReplicationSubject & { readonly kind: "out-of-range"; readonly logStart: Offset })
  /** The leader serves this partition not, or not yet, in this epoch; the follower asks again later, or when the metadata says more. */
  | (ReplicationSubject & { readonly kind: "refused"; readonly failure: Failure });

export interface LeaderMessage {
  readonly entries: readonly LeaderEntry[];
}

// What tiered storage keeps in the bucket, and the interface of the code that reads and writes it.
// The catalog decides which segments count. The bucket also holds a copy of that list, for a restore.

import type { AbortedRange, EpochStart } from "@varve/log";
import { ClusterError, type Offset, type PartitionId, type TopicId } from "@varve/model";

export type { EpochStart };

/**
 * Names a remote segment's two objects within a partition: its data, and the sidecar with its index and state. A
 * listing yields both fields.
 */
export interface SegmentName {
  /** The segment's first offset. Its first batch holds this offset, and may start below it. */
  readonly baseOffset: Offset;
  /**
   * An id that is unique per upload attempt, so that no object is replaced by other records. It has at most 32 of
   * `0-9`, `a-z` and `-`.
   */
  readonly uploadId: string;
}

/** A segment in the object store, as its partition's manifest lists it. */
export interface RemoteSegment extends SegmentName {
  /** The offset after the last batch. */
  readonly endOffset: Offset;
  /** The total size of the segment's batches. */
  readonly bytes: number;
  /** The segment's max timestamp; -1 if no batch has one. */
  readonly maxTimestampMs: number;
  readonly uploadedAtMs: number;
}

/**
 * The log state that is stored with a remote segment in its sidecar object. The sidecar also holds the offset and
 * time indexes, which the archive builds from the batches.
 */
export interface SegmentState {
  /** The leader epochs of the segment's records, ascending. */
  readonly epochs: readonly EpochStart[];
  /** The producer state at `endOffset`, as in a `.snapshot` file. At most 16 MiB. */
  readonly producerSnapshot: Uint8Array;
  /** Every aborted transaction that overlaps the segment, in marker order. A marker may lie in a later segment. */
  readonly aborted: readonly AbortedRange[];
}

export interface SegmentUpload extends SegmentName, SegmentState {
  readonly endOffset: Offset;
  /** The exact length of `chunks`. */
  readonly bytes: number;
  /** Verified, whole batches in offset order, about 1 MiB at a time. Iterate once. Its errors pass through. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/**
 * The bucket's copy of a partition's list of segments: all that a restore needs to know. It names only objects
 * that exist.
 */
export interface BucketManifest {
  readonly topicName: string;
  readonly partitionCount: number;
  /** The topic's own settings. */
  readonly config: Readonly<Record<string, string>>;
  /**
   * The leader epoch of the manifest's writer. Each epoch has its own key and the highest counts, so a deposed
   * leader overwrites nothing.
   */
  readonly leaderEpoch: number;
  readonly writtenAtMs: number;
  /** The log start offset. It may lie inside the first segment. */
  readonly startOffset: Offset;
  /** Where a restored partition continues: the last segment's end, or `startOffset` if there is none. */
  readonly endOffset: Offset;
  /** The partition's remote segments, ascending and without overlap. A gap means that records were lost. */
  readonly segments: readonly RemoteSegment[];
  /** Where the catalog's manifest began, unless at 0. Unlisted segments below it were lost by the catalog, not expired. */
  readonly originOffset?: Offset;
}

/**
 * The error for an object that the manifest lists, but that is missing or fails its checksum. The message holds
 * its key.
 */
export class RemoteObjectError extends ClusterError {
  constructor(message: string) {
    super("CORRUPT_MESSAGE", message);
  }
}

export interface RemoteBatches {
  /** Whole, verified batches; at least one. They are shared with a cache: do not modify them, and release each once. */
  readonly chunks: readonly Uint8Array[];
  readonly byteLength: number;
  readonly nextOffset: Offset;
}

/**
 * Reads remote segments by ranges, with prefetching and a bounded cache. Each call throws `RemoteObjectError`, the
 * signal's reason, or a `ClusterError` KAFKA_STORAGE_ERROR if the store fails.
 */
export interface RemoteReader {
  /**
   * Reads from the batch that holds `from`, which lies in the segment.
   * @param bytesMax only the first batch may exceed it.
   * @param following the next few segments, into which a sequential reader's prefetch continues.
   */
  read(
    id: PartitionId,
    segment: RemoteSegment,
    from: Offset,
    bytesMax: number,
    signal: AbortSignal,
    following?: readonly RemoteSegment[],
  ): Promise<RemoteBatches>;
  /** The first batch that ends after `from` and has a max timestamp ≥ `timestampMs`, if any. */
  findByTime(
    id: PartitionId,
    segment: RemoteSegment,
    timestampMs: number,
    from: Offset,
    signal: AbortSignal,
  ): Promise<RemoteBatches | undefined>;
  /**
   * Returns a remote segment's epochs, producer state and aborted transactions. The result is cached, since every
   * committed read asks.
   */
  state(id: PartitionId, segment: RemoteSegment, signal: AbortSignal): Promise<SegmentState>;
}

/**
 * The fields that name a manifest in the bucket, and by which manifests sort. Within an epoch they only grow, so a
 * put that lands late hides no newer one.
 */
export type ManifestName = Pick<BucketManifest, "leaderEpoch" | "endOffset" | "startOffset">;

export function compareManifests(one: ManifestName, other: ManifestName): number {
  return one.leaderEpoch - other.leaderEpoch || one.endOffset - other.endOffset || one.startOffset - other.startOffset;
}

/** A segment, with both its objects, or a manifest. */
export type ArchivedObject =
  | ({ readonly kind: "segment" } & SegmentName)
  | ({ readonly kind: "manifest" } & ManifestName);

/** One of a partition's objects. A segment appears once per object, and need not be complete. */
export type ListedArchivedObject =
  | (SegmentName & {
      readonly kind: "segment";
      readonly isSidecar: boolean;
      readonly bytes: number;
      readonly modifiedMs: number;
    })
  | ({ readonly kind: "manifest" } & ManifestName);

export interface KeptHistory {
  readonly topicId: TopicId;
  /** The segments that were copied, which excludes those that were missing or corrupt. */
  readonly copied: readonly RemoteSegment[];
}

/**
 * One cluster's part of the bucket. Calls throw as those of `RemoteReader`. Deleting what does not
 * exist succeeds.
 *
 * To restore a topic, create it with `remote.storage.enable=true` and `remote.storage.restore=true`.
 * Its partitions then have no active leader. Copy each one's segments under the new topic id, with
 * unchanged names, and then write its manifest with leader epoch 0. The leader polls for that, adopts
 * the segments and continues at `endOffset`. Remove `remote.storage.restore` once every partition
 * reports its end offset.
 */
export interface Archive {
  readonly reader: RemoteReader;
  /** Writes the data object and its sidecar in bounded memory. Both are durable and verified when it resolves. */
  upload(id: PartitionId, upload: SegmentUpload, signal: AbortSignal): Promise<Pick<RemoteSegment, "maxTimestampMs">>;
  /** Whether a segment's data object and sidecar exist and are intact. It reads both in full, bypassing the cache. */
  isIntact(id: PartitionId, segment: RemoteSegment, signal: AbortSignal): Promise<boolean>;
  /** Writes a partition's manifest to the bucket, and deletes the earlier manifests of its leader epoch. */
  writeManifest(id: PartitionId, manifest: BucketManifest, signal: AbortSignal): Promise<void>;
  /** The manifest of the highest leader epoch, if there is one. */
  readManifest(id: PartitionId, signal: AbortSignal): Promise<BucketManifest | undefined>;
  /** Lists a partition's objects. Manifests come first, oldest first. Skips keys that it does not recognize. */
  list(id: PartitionId, signal: AbortSignal): AsyncIterable<ListedArchivedObject>;
  /** Reads a segment's manifest entry from its sidecar. */
  describe(id: PartitionId, name: SegmentName, signal: AbortSignal): Promise<Omit<RemoteSegment, "uploadedAtMs">>;
  /** Copies at least one segment of the partition to a topic that exists only in the bucket. Safe to repeat. */
  keep(id: PartitionId, history: BucketManifest, signal: AbortSignal): Promise<KeptHistory>;
  /** Lists the topics that exist only in the bucket, and to which `keep` has copied segments of this partition. */
  keptTopics(id: PartitionId, signal: AbortSignal): Promise<readonly TopicId[]>;
  delete(id: PartitionId, object: ArchivedObject, signal: AbortSignal): Promise<void>;
  /** Deletes all objects of a topic, manifests first. */
  deleteTopic(topicId: TopicId, signal: AbortSignal): Promise<void>;
}

// What tiered storage keeps in the bucket, and the interface of the code that reads and writes it.
// A partition's *manifest* lists its remote segments. The one that counts is in the *catalog*, the cluster's
// key-value store. The bucket also holds a copy of it, for a restore.

import type { AbortedRange, EpochStart } from "@varve/log";
import { ClusterError, type Growth, type Offset, type PartitionId, roundedDuration, type TopicId } from "@varve/model";
import type { ObjectStoreError } from "@varve/runtime";

export type { EpochStart };

/**
 * The name of a remote segment within its partition. It determines the keys of the segment's two objects: its
 * data, and the sidecar with its index and state. Both fields can be parsed from a key.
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

/** A log segment in the object store, as its partition's list of remote segments (the manifest) describes it. */
export interface RemoteSegment extends SegmentName {
  /** The offset after the last batch. */
  readonly endOffset: Offset;
  /** The total size of the segment's batches. */
  readonly bytes: number;
  /** The segment's max timestamp; -1 if no batch has one. */
  readonly maxTimestampMs: number;
  readonly uploadedAtMs: number;
  /** When the segment was last written to the local log. Where it is omitted, retention counts from the upload. */
  readonly writtenMs?: number;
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
  /** The total size of the batches that `chunks` yields. It must be exact. */
  readonly bytes: number;
  /**
   * The segment's verified, whole batches in offset order, a chunk at a time. Iterate once. An error from reading
   * them passes through to the caller of the upload.
   */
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
   * The epoch of the leader that wrote this list of segments. Each epoch has its own key and the highest counts,
   * so a deposed leader overwrites nothing.
   */
  readonly leaderEpoch: number;
  readonly writtenAtMs: number;
  /** The log start offset. It may lie inside the first segment. */
  readonly startOffset: Offset;
  /** Where a restored partition continues: the last segment's end, or `startOffset` if there is none. */
  readonly endOffset: Offset;
  /** The partition's remote segments, ascending and without overlap. A gap means that records were lost. */
  readonly segments: readonly RemoteSegment[];
  /**
   * The offset at which the cluster's own list of the partition's remote segments began, unless that is 0.
   * Segments in the bucket below it are unlisted because the cluster lost an earlier list, not because they
   * expired.
   */
  readonly originOffset?: Offset;
  /** The topic's growths, if it has any. */
  readonly growths?: readonly Growth[] | undefined;
}

/**
 * The error for a tiered storage object that should exist, but is missing or fails its checksum. The message holds
 * its key.
 */
export class RemoteObjectError extends ClusterError {
  constructor(message: string) {
    super("CORRUPT_MESSAGE", message);
  }
}

/** The error for a call that the store has throttled, or that was not sent because the store has asked for a pause. */
export class StoreThrottledError extends ClusterError {
  /** The end of the message, which says what the store asks for. It names no object. */
  readonly summary: string;
  /** What remained of the pause when the call failed, or 0. */
  readonly pauseLeftMs: number;

  constructor(cause: ObjectStoreError, pauseLeftMs: number) {
    const pause = cause.throttleMs ? `, and has asked for a pause of ${roundedDuration(cause.throttleMs)}` : "";
    const summary = `the store is throttling requests${pause}`;
    super("KAFKA_STORAGE_ERROR", `${cause.message}; ${summary}`, { cause });
    this.summary = summary;
    this.pauseLeftMs = pauseLeftMs;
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
 * The fields that make up the key of a manifest (a partition's list of remote segments) in the bucket, and by
 * which manifests sort. Within an epoch they only grow, so a put that lands late hides no newer one.
 */
export type ManifestName = Pick<BucketManifest, "leaderEpoch" | "endOffset" | "startOffset">;

export function compareManifests(one: ManifestName, other: ManifestName): number {
  return one.leaderEpoch - other.leaderEpoch || one.endOffset - other.endOffset || one.startOffset - other.startOffset;
}

/**
 * Identifies something in the bucket that can be deleted: a remote segment, with its data and index objects, or a
 * manifest (a partition's list of segments).
 */
export type ArchivedObject =
  ({ readonly kind: "segment" } & SegmentName) | ({ readonly kind: "manifest" } & ManifestName);

/**
 * One object in a listing of a partition's part of the bucket. A segment appears once for its data and once for
 * its sidecar (its index and state), and either may be missing.
 */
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
  /**
   * Uploads a segment's data and its sidecar (its index and state) in bounded memory. Both objects are durable and
   * verified when it resolves.
   */
  upload(id: PartitionId, upload: SegmentUpload, signal: AbortSignal): Promise<Pick<RemoteSegment, "maxTimestampMs">>;
  /**
   * Whether a remote segment's data and index objects exist and are intact. It reads both in full, bypassing the
   * cache.
   */
  isIntact(id: PartitionId, segment: RemoteSegment, signal: AbortSignal): Promise<boolean>;
  /**
   * Writes a partition's list of remote segments (its manifest) to the bucket, and deletes the earlier manifests
   * of its leader epoch.
   */
  writeManifest(id: PartitionId, manifest: BucketManifest, signal: AbortSignal): Promise<void>;
  /**
   * Reads a partition's list of remote segments (its manifest) from the bucket: that of the highest leader epoch,
   * if there is one.
   */
  readManifest(id: PartitionId, signal: AbortSignal): Promise<BucketManifest | undefined>;
  /**
   * Lists a partition's objects in the bucket. Its segment lists (manifests) come first, oldest first. Skips keys
   * that it does not recognize.
   */
  list(id: PartitionId, signal: AbortSignal): AsyncIterable<ListedArchivedObject>;
  /** Reads a remote segment's offsets, size and max timestamp from its sidecar, the object with its index and state. */
  describe(id: PartitionId, name: SegmentName, signal: AbortSignal): Promise<Omit<RemoteSegment, "uploadedAtMs">>;
  /**
   * Saves remote segments that do not continue the partition's log, by copying them to a topic that exists only in
   * the bucket. `history` must list at least one. Safe to repeat.
   */
  keep(id: PartitionId, history: BucketManifest, signal: AbortSignal): Promise<KeptHistory>;
  /** Lists the topics that exist only in the bucket, and to which `keep` has copied segments of this partition. */
  keptTopics(id: PartitionId, signal: AbortSignal): Promise<readonly TopicId[]>;
  delete(id: PartitionId, object: ArchivedObject, signal: AbortSignal): Promise<void>;
  /** Deletes all objects of a topic. Its lists of segments (manifests) go first. */
  deleteTopic(topicId: TopicId, signal: AbortSignal): Promise<void>;
}

// Finds tiered topics in the object store, and restores them. See docs/tiered-storage.md.

import type { Growth, NodeId, Offset, PartitionId, TopicId } from "@varve/model";

/** Identifies a tiered topic's data in the brokers' object store. */
export interface ArchiveSource {
  readonly clusterId: string;
  readonly topicId: TopicId;
}

export interface ArchivedTopic extends ArchiveSource {
  /** The topic's name, from one of its manifests. Empty if no manifest can be read. */
  readonly name: string;
  readonly partitionCount: number;
  /** When the manifest that describes the topic was written, in Unix milliseconds. */
  readonly writtenAtMs: number;
  /** Why none of the topic's manifests can be read; otherwise empty. */
  readonly problem: string;
}

export interface ArchivedTopicPage {
  readonly topics: readonly ArchivedTopic[];
  /** The cursor to pass as `after` for the next page. Empty on the last page. */
  readonly next: string;
}

export interface ArchiveGap {
  readonly startOffset: Offset;
  /** The offset after the last missing offset. */
  readonly endOffset: Offset;
}

export interface ArchivedPartition {
  readonly partition: number;
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  readonly bytes: number;
  /** The first 100 offset ranges that no stored segment holds. */
  readonly gaps: readonly ArchiveGap[];
  /** Why the partition's manifest cannot be read; otherwise empty. */
  readonly problem: string;
}

export interface ArchiveDescription {
  /** The topic's name in the newest manifest of the listed partitions. */
  readonly name: string;
  /** The highest partition count in the manifests of the listed partitions. */
  readonly partitionCount: number;
  /** The topic's settings in the newest manifest of the listed partitions. */
  readonly config: ReadonlyMap<string, string>;
  /** The topic's growths in the newest manifest of the listed partitions. Omitted if there are none. */
  readonly growths?: readonly Growth[] | undefined;
  /** When the newest manifest of the listed partitions was written, in Unix milliseconds. */
  readonly writtenAtMs: number;
  /**
   * The topic's archived partitions, in order. A broker returns up to 100 per page;
   * `admin.archive.describe` returns all.
   */
  readonly partitions: readonly ArchivedPartition[];
}

export interface RestoreRequest {
  /** The broker that runs the copy, which must be the one that receives the request. */
  readonly brokerId: NodeId;
  readonly source: ArchiveSource;
  /**
   * The partition to restore, of a topic with `remote.storage.restore=true`. It gets the source's partition of
   * that number.
   */
  readonly id: PartitionId;
  /** Whether to leave out segments that are missing or corrupt, instead of failing. */
  readonly allowGaps: boolean;
}

export interface RestoreProgress {
  readonly copiedBytes: number;
  /** What the partition holds, once the copy is complete. */
  readonly restored?: ArchivedPartition | undefined;
}

/** How long `restorePartition` waits for the copy. */
export const restorePollMs = 5_000;

/**
 * The calls that restore tiered topics from the object store. Each throws INVALID_CONFIG without
 * `remote.storage.url`, and KAFKA_STORAGE_ERROR if the store fails.
 */
export interface RestoreApi {
  /**
   * Lists one page of the topics that any cluster has in the object store.
   * @param after "", or the previous page's `next`.
   */
  listArchivedTopics(after: string, signal: AbortSignal): Promise<ArchivedTopicPage>;
  /**
   * Describes a topic in the object store, with one page of its partitions.
   * @throws {ClusterError} UNKNOWN_TOPIC_ID if the source has no manifest.
   */
  describeArchivedTopic(source: ArchiveSource, fromPartition: number, signal: AbortSignal): Promise<ArchiveDescription>;
  /**
   * Starts or continues copying a partition's archived segments. The copy stops soon after the calls do, and any
   * broker can take it over.
   * @throws {ClusterError} CORRUPT_MESSAGE for a gap or a bad object; INVALID_REQUEST if the topic is not being
   * restored, or from another source.
   */
  restorePartition(request: RestoreRequest, signal: AbortSignal): Promise<RestoreProgress>;
}

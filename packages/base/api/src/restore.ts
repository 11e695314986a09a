// Finds tiered topics in the object store, and restores them. See docs/tiered-storage.md.

import type { NodeId, Offset, PartitionId, TopicId } from "@varve/model";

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
  /** Empty on the last page. */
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
  /** When the newest manifest of the listed partitions was written, in Unix milliseconds. */
  readonly writtenAtMs: number;
  /**
   * The topic's archived partitions, in order. A broker returns up to 100 per page;
   * `admin.archive.describe` returns all.
   */
  readonly partitions: readonly ArchivedPartition[];
}

export interface RestoreRequest {
  /** Must be the receiving broker. */
  readonly brokerId: NodeId;
  readonly source: ArchiveSource;
  /** Of a topic with `remote.storage.restore=true`. It gets the source's partition of that number. */
  readonly id: PartitionId;
  /** Leaves out what is missing or corrupt, instead of failing. */
  readonly allowGaps: boolean;
}

export interface RestoreProgress {
  readonly copiedBytes: number;
  /** What the partition holds, once the copy is complete. */
  readonly restored?: ArchivedPartition | undefined;
}

/** How long `restorePartition` waits for the copy. */
export const restorePollMs = 5_000;

/** Each call throws INVALID_CONFIG without `remote.storage.url`, and KAFKA_STORAGE_ERROR if the store fails. */
export interface RestoreApi {
  /** Of all clusters. @param after "", or the previous page's `next`. */
  listArchivedTopics(after: string, signal: AbortSignal): Promise<ArchivedTopicPage>;
  /** @throws {ClusterError} UNKNOWN_TOPIC_ID if the source has no manifest. */
  describeArchivedTopic(source: ArchiveSource, fromPartition: number, signal: AbortSignal): Promise<ArchiveDescription>;
  /**
   * Starts or continues a copy, which stops soon after the calls do. Any broker can take it over.
   * @throws {ClusterError} CORRUPT_MESSAGE for a gap or a bad object; INVALID_REQUEST if the topic
   * is not being restored, or from another source.
   */
  restorePartition(request: RestoreRequest, signal: AbortSignal): Promise<RestoreProgress>;
}

// What a backup reads from a cluster, and what a restore writes to one. packages/backup drives these
// calls. See docs/decisions/0054-backups.md.

import type { Growth, NodeId, Offset, PartitionId, TopicId } from "@varve/model";
import type { Outcome } from "./outcome.ts";

export interface ExportedTopic {
  readonly topicId: TopicId;
  readonly name: string;
  /** The settings that the topic overrides. */
  readonly config: ReadonlyMap<string, string>;
  /**
   * The cluster's defaults in force, for each setting that the topic does not override and that can have such a
   * default.
   */
  readonly inherited: ReadonlyMap<string, string>;
  readonly replicationFactor: number;
  /** The leader of each partition, by partition number; -1 for one without a leader. */
  readonly leaders: readonly NodeId[];
  /**
   * The topic's `mirror.staged.since` setting. It is kept out of `config`, since an earlier release would fail to
   * restore it.
   */
  readonly stagedSince?: string | undefined;
  /** As in `TopicDescription`. */
  readonly growths?: readonly Growth[] | undefined;
}

/** All growths of a topic that is a copy, oldest first. */
export interface TopicGrowths {
  readonly topicId: TopicId;
  readonly growths: readonly Growth[];
}

/** Returns all settings that an exported topic overrides, including `mirror.staged.since`. */
export function overridesOf({ config, stagedSince }: ExportedTopic): ReadonlyMap<string, string> {
  return stagedSince ? new Map(config).set("mirror.staged.since", stagedSince) : config;
}

/**
 * One page of the cluster's metadata, for a backup or mirror. Records are in their stored form, and include
 * credentials.
 */
export interface MetadataExport {
  readonly clusterId: string;
  /** An id that tells apart two clusters which were given the same cluster id. */
  readonly installationId: string;
  readonly featureLevel: number;
  readonly nodeCount: number;
  readonly nextProducerId: number;
  /** The records of the cluster's settings. Every page has all of them. */
  readonly clusterSettings: readonly Uint8Array[];
  /** The metadata records of the groups' settings, users, ACLs and quotas. */
  readonly records: readonly Uint8Array[];
  readonly topics: readonly ExportedTopic[];
  /** The ids of the most recently deleted topics. Only the last page has them. */
  readonly deletedTopicIds: readonly TopicId[];
  /** The cursor to pass as `after` for the next page. Empty on the last page. */
  readonly next: string;
}

/** The page cursor at which a metadata export starts with the topics, skipping its `records`. */
export const exportTopicsCursor = "t";

export interface LogExtent {
  readonly startOffset: Offset;
  /** The high watermark. It covers every write that all replicas acked before the call. */
  readonly endOffset: Offset;
  readonly leaderEpoch: number;
}

export interface BatchQuery {
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  readonly fromOffset: Offset;
  /** The offset at which the read ends. No returned batch extends past it. */
  readonly belowOffset: Offset;
  /** The most bytes to return. Only the first batch may exceed the limit. */
  readonly bytesMax: number;
  /**
   * Lets the leader send cached pages of its file without verifying them again, as for a fetch. Inside the broker
   * the result is then `mapped` memory (see `ReadMemory`), which can only be passed to a socket.
   */
  readonly mayMap?: boolean | undefined;
}

export interface RestoredTopicSpec extends Omit<ExportedTopic, "leaders" | "growths"> {
  /** The id of the restore, which is stored as the topic's `restore.id` until the topic is finished. */
  readonly restoreId: string;
  /**
   * The leader epoch at which each partition starts. Each is above the epochs of the partition's batches, and of
   * any state that names one.
   */
  readonly leaderEpochs: readonly number[];
}

export interface MetadataRestore {
  /**
   * The backed-up cluster's next producer id. It is above 0 in the first request that restores a whole cluster,
   * which must then be empty.
   */
  readonly nextProducerId: number;
  /**
   * The exported records of settings, users, ACLs and quotas. A setting, password or quota that the cluster has
   * already is kept.
   */
  readonly records: readonly Uint8Array[];
  /** The topics to create. One that exists with the same `restoreId` is skipped. */
  readonly topics: readonly RestoredTopicSpec[];
  readonly keepsTopicIds: boolean;
  /** Replaces the growths of topics that are being restored, from a backup or from tiered storage. */
  readonly grownTopics?: readonly TopicGrowths[] | undefined;
  /** The topics whose restore is complete, and that are open to clients from now on. */
  readonly finishedTopicIds: readonly TopicId[];
  /** The size of all replicas that the restore will write, for which the brokers must have space. */
  readonly replicaBytes?: number | undefined;
  readonly validateOnly: boolean;
}

export interface BatchRestore {
  readonly id: PartitionId;
  readonly restoreId: string;
  /** Whole batches that continue the log. Batches that the log has already are skipped. */
  readonly batches: Uint8Array;
  /**
   * The restored log's start offset, which is set once the log has all its batches. The leader then aborts the
   * transactions that are open in it, and deletes the records below this offset.
   */
  readonly startOffset: Offset | undefined;
  /**
   * Which half of a batch this request carries, 1 and then 2, if the batch is too large for one message; otherwise
   * 0.
   */
  readonly half: number;
  /**
   * The log end offset that the previous restore request for this partition returned. The leader then waits only
   * until the log is committed up to there, unless `startOffset` is set.
   */
  readonly previousEndOffset?: Offset | undefined;
}

/** The longest that a backup may delay the commits of transactions with one `holdCommits` call. */
export const commitHoldMsMax = 3_000;

export interface BackupReport {
  /** The time since the moment that the backup captured. An age does not depend on the caller's clock being right. */
  readonly ageMs: number;
  readonly isPartial: boolean;
}

export interface BackupReports {
  /** Stores the time of a finished backup, for the cluster's metrics and health. */
  recordBackup(report: BackupReport, signal: AbortSignal): Promise<void>;
}

export interface MetadataRestores {
  /**
   * Restores topics, settings, users, ACLs and quotas from a backup. Applies all of the request or nothing.
   * Idempotent.
   * @throws {ClusterError} POLICY_VIOLATION if the cluster is not empty; as `createTopics` for a topic.
   */
  restoreMetadata(request: MetadataRestore, signal: AbortSignal): Promise<void>;
}

/**
 * The calls that back up and restore a cluster. Those about partitions go to their leader.
 */
export interface BackupApi extends BackupReports, MetadataRestores {
  /**
   * Returns one page of the cluster's metadata, with every change that was committed before the call.
   * @param after "", or the previous page's `next`.
   */
  exportMetadata(after: string, signal: AbortSignal): Promise<MetadataExport>;
  describeExtents(partitions: readonly PartitionId[], signal: AbortSignal): Promise<readonly Outcome<LogExtent>[]>;
  /**
   * Reads committed batches as they are stored, also of internal topics. The result is empty if the first batch
   * would extend past `belowOffset`. The result may come from a buffer pool, to which the caller can release it.
   * @throws {ClusterError} OFFSET_OUT_OF_RANGE; CORRUPT_MESSAGE; FENCED_LEADER_EPOCH.
   */
  readBatches(query: BatchQuery, signal: AbortSignal): Promise<Uint8Array>;
  /**
   * Stops the broker's transaction coordinators from committing transactions, until `releaseCommits` or for at
   * most `commitHoldMsMax`. Resolves once all earlier commits have their markers.
   * @param holdId empty to stop nothing and only wait for those markers.
   * @param partitions the partitions of the transaction topic whose coordinators stop.
   */
  holdCommits(holdId: string, partitions: readonly PartitionId[], signal: AbortSignal): Promise<void>;
  /**
   * Lets the transaction coordinators commit again after `holdCommits`.
   * @returns whether no broker can have decided a commit in the held partitions since `holdCommits` resolved.
   */
  releaseCommits(holdId: string, signal: AbortSignal): Promise<boolean>;
  /**
   * Appends a backup's batches to a partition, with their offsets and epochs. The batches are only borrowed.
   * @returns the log's end, once all below it, or below `previousEndOffset`, is committed.
   * @throws {ClusterError} OFFSET_OUT_OF_RANGE if the log ends before `previousEndOffset`, as after a crash.
   */
  restoreBatches(request: BatchRestore, signal: AbortSignal): Promise<Offset>;
}

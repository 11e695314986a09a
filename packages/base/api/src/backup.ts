// What a backup reads from a cluster, and what a restore writes to one. packages/backup drives these
// calls. See docs/decisions/0054-backups.md.

import type { NodeId, Offset, PartitionId, TopicId } from "@varve/model";
import type { Outcome } from "./outcome.ts";

export interface ExportedTopic {
  readonly topicId: TopicId;
  readonly name: string;
  /** Its overrides. */
  readonly config: ReadonlyMap<string, string>;
  /** The defaults in force, for each setting that it does not override and that a cluster has a default for. */
  readonly inherited: ReadonlyMap<string, string>;
  readonly replicationFactor: number;
  /** By partition; -1 if it has none. */
  readonly leaders: readonly NodeId[];
  /** The setting `mirror.staged.since`. It is not in `config`, since an earlier release would fail to restore it. */
  readonly stagedSince?: string | undefined;
}

/** All overrides of an exported topic. */
export function overridesOf({ config, stagedSince }: ExportedTopic): ReadonlyMap<string, string> {
  return stagedSince ? new Map(config).set("mirror.staged.since", stagedSince) : config;
}

/** A page of the metadata. Records are in their stored form, and include credentials. */
export interface MetadataExport {
  readonly clusterId: string;
  /** Tells apart two clusters that were given the same id. */
  readonly installationId: string;
  readonly featureLevel: number;
  readonly nodeCount: number;
  readonly nextProducerId: number;
  /** The records of the cluster's settings. Every page has all of them. */
  readonly clusterSettings: readonly Uint8Array[];
  /** Of the groups' settings, users, ACLs and quotas. */
  readonly records: readonly Uint8Array[];
  readonly topics: readonly ExportedTopic[];
  /** The ids of the most recently deleted topics. Only the last page has them. */
  readonly deletedTopicIds: readonly TopicId[];
  /** Empty on the last page. */
  readonly next: string;
}

/** The cursor that skips the `records` of an export. */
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
  /** No batch extends past it. */
  readonly belowOffset: Offset;
  /** Only the first batch may exceed it. */
  readonly bytesMax: number;
  /**
   * Lets the leader send cached pages of its file without checking them again, as for a fetch. Inside
   * the broker the result is then `mapped` memory. Earlier releases ignore this.
   */
  readonly mayMap?: boolean | undefined;
}

export interface RestoredTopicSpec extends Omit<ExportedTopic, "leaders"> {
  /** Stored as `restore.id` until the topic is finished. */
  readonly restoreId: string;
  /** By partition. Each is above the epochs of its batches, and of any state that names one. */
  readonly leaderEpochs: readonly number[];
}

export interface MetadataRestore {
  /** Above 0 in the first request for a whole cluster, which must then be empty. */
  readonly nextProducerId: number;
  /** As exported. A setting, password or quota that the cluster has already is kept. */
  readonly records: readonly Uint8Array[];
  /** Those that exist with their `restoreId` are skipped. */
  readonly topics: readonly RestoredTopicSpec[];
  readonly keepsTopicIds: boolean;
  /** These topics are complete, and open to clients from now on. */
  readonly finishedTopicIds: readonly TopicId[];
  /** The size of all replicas that the restore will write, for which the brokers must have space. */
  readonly replicaBytes?: number | undefined;
  readonly validateOnly: boolean;
}

export interface BatchRestore {
  readonly id: PartitionId;
  readonly restoreId: string;
  /** Whole batches that continue the log. Those that it has already are skipped. */
  readonly batches: Uint8Array;
  /**
   * Set once the log has all its batches. The leader then aborts the transactions that are open in it,
   * and deletes the records below this offset.
   */
  readonly startOffset: Offset | undefined;
  /** 1 and then 2 for the halves of a batch that is too large for one message; otherwise 0. */
  readonly half: number;
  /**
   * The result of the partition's previous request. The leader then waits only until the log is
   * committed up to there, unless `startOffset` is set. Earlier releases ignore this.
   */
  readonly previousEndOffset?: Offset | undefined;
}

/** The longest that one hold delays the commits of transactions. */
export const commitHoldMsMax = 3_000;

export interface BackupReport {
  /** The time since its cut. An age does not depend on the caller's clock being right. */
  readonly ageMs: number;
  readonly isPartial: boolean;
}

export interface BackupReports {
  /** Stores the time of a finished backup, for the cluster's metrics and health. It needs feature level 7. */
  recordBackup(report: BackupReport, signal: AbortSignal): Promise<void>;
}

export interface MetadataRestores {
  /**
   * Applies all of the request or nothing. Idempotent.
   * @throws {ClusterError} POLICY_VIOLATION if the cluster is not empty; as `createTopics` for a topic.
   */
  restoreMetadata(request: MetadataRestore, signal: AbortSignal): Promise<void>;
}

/** Every call needs feature level 6. Those about partitions go to their leader. */
export interface BackupApi extends BackupReports, MetadataRestores {
  /** Has every change that was committed before the call. @param after "", or the previous page's `next`. */
  exportMetadata(after: string, signal: AbortSignal): Promise<MetadataExport>;
  describeExtents(partitions: readonly PartitionId[], signal: AbortSignal): Promise<readonly Outcome<LogExtent>[]>;
  /**
   * Committed batches as they are stored, also of internal topics. Empty if the first one would extend past the bound.
   * They may be leased: a release lets their memory be reused.
   * @throws {ClusterError} OFFSET_OUT_OF_RANGE; CORRUPT_MESSAGE; FENCED_LEADER_EPOCH.
   */
  readBatches(query: BatchQuery, signal: AbortSignal): Promise<Uint8Array>;
  /**
   * Makes the broker's transaction coordinators decide no commit, until `releaseCommits` or for
   * `commitHoldMsMax`. Resolves once all earlier commits have their markers.
   * @param holdId empty, from feature level 7, to hold nothing and only wait for those markers.
   * @param partitions of the transaction topic.
   */
  holdCommits(holdId: string, partitions: readonly PartitionId[], signal: AbortSignal): Promise<void>;
  /** @returns whether no broker can have decided a commit in the hold's partitions since `holdCommits` resolved. */
  releaseCommits(holdId: string, signal: AbortSignal): Promise<boolean>;
  /**
   * Appends batches, which it borrows, with their offsets and epochs.
   * @returns the log's end, once all below it, or below `previousEndOffset`, is committed.
   * @throws {ClusterError} OFFSET_OUT_OF_RANGE if the log ends before `previousEndOffset`, as after a crash.
   */
  restoreBatches(request: BatchRestore, signal: AbortSignal): Promise<Offset>;
}

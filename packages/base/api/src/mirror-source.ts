// The cluster that a mirror copies, in no protocol. See docs/decisions/0055-mirrors.md.

import type { Acl, NodeId, Offset, PartitionId, SaslMechanism, TopicId } from "@varve/model";
import type { EpochEndOffset } from "./data.ts";
import type { Outcome } from "./outcome.ts";
import type { VersionedSchema } from "./schemas.ts";

export interface SourceLogin {
  readonly mechanism: Exclude<SaslMechanism, "OAUTHBEARER">;
  readonly username: string;
  readonly password: string;
}

export interface SourceAccess {
  /** `host:port` of some of its brokers. */
  readonly addresses: readonly string[];
  /** PEM texts; undefined for plaintext. Without `ca`, Node's CAs are trusted. */
  readonly tls:
    | { readonly ca?: string | undefined; readonly cert?: string | undefined; readonly key?: string | undefined }
    | undefined;
  readonly login: SourceLogin | undefined;
  /** Called before every connection, also to an advertised address. @throws {ClusterError} if it is not allowed. */
  checkAddress(address: string): void;
}

export interface SourceTopic {
  readonly topicId: TopicId;
  readonly name: string;
  /** By number. Empty while the source cannot describe the topic. */
  readonly partitions: readonly { readonly leader: NodeId | undefined; readonly leaderEpoch: number }[];
}

export interface SourceCluster {
  readonly clusterId: string;
  /** Those that the login may describe. Of the internal ones, only those that a standby copies. */
  readonly topics: readonly SourceTopic[];
  /** Above every id that it has issued; undefined if it does not tell. */
  readonly nextProducerId: number | undefined;
}

/** A call fails for the partition unless its leader is in `leaderEpoch`, and its topic has this id. */
export interface SourcePartition {
  readonly id: PartitionId;
  readonly topicName: string;
  readonly leaderEpoch: number;
}

export interface SourceRead extends SourcePartition {
  readonly from: Offset;
  /** Set for an internal topic, and then for all reads of the call, which does not wait. Later batches are unused. */
  readonly below?: Offset | undefined;
}

export interface SourceBounds {
  readonly logStart: Offset;
  readonly highWatermark: Offset;
}

export interface SourceBatches extends SourceBounds {
  /**
   * Batches as the source stores them, unverified. The first may start before `from`, compaction may have
   * left holes between them, and the last may be incomplete. The caller releases each chunk.
   */
  readonly chunks: readonly Uint8Array[];
}

export interface SourceOffset {
  readonly topicName: string;
  readonly partition: number;
  readonly offset: Offset;
  readonly metadata: string;
}

export interface SourceGroup {
  readonly groupId: string;
  /** Committed, so never those of an open transaction. Not empty. */
  readonly offsets: readonly SourceOffset[];
}

/**
 * Calls make one attempt, end within a timeout, and may overlap. They throw `ClusterError`, with a message for
 * an operator. A result is complete or the call throws. Lists of outcomes are in request order.
 */
export interface MirrorSource {
  /** Also refreshes the addresses of the brokers that other calls name. */
  describe(signal: AbortSignal): Promise<SourceCluster>;
  /** Each topic's overrides, and the defaults in force that decide which records it keeps and accepts. */
  describeConfigs(
    topicNames: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<ReadonlyMap<string, string>>[]>;
  describeBounds(
    leader: NodeId,
    partitions: readonly SourcePartition[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<SourceBounds>[]>;
  /** As `BrokerApi.endOfEpoch`. */
  describeEpochEnds(
    leader: NodeId,
    partitions: readonly (SourcePartition & { readonly epoch: number })[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<EpochEndOffset | undefined>[]>;
  /**
   * Reads below the high watermark, and waits up to `maxWaitMs` for a first byte. Earlier entries are served
   * first. An offset outside the log fails with OFFSET_OUT_OF_RANGE.
   */
  fetch(
    leader: NodeId,
    reads: readonly SourceRead[],
    limits: { readonly maxWaitMs: number; readonly maxBytes: number; readonly partitionBytesMax: number },
    signal: AbortSignal,
  ): Promise<readonly Outcome<SourceBatches>[]>;
  /** All consumer groups. A group that could not be read is a failure, whose message names it. */
  describeGroups(signal: AbortSignal): Promise<readonly Outcome<SourceGroup>[]>;
  /** `records` are those of a Varve cluster's settings, users and quotas, in their stored form. */
  describeAccess(
    signal: AbortSignal,
  ): Promise<{ readonly acls: readonly Acl[]; readonly records: readonly Uint8Array[] }>;
  /** Every version in its registry, soft-deleted ones too. A schema comes after those that it references. */
  describeSchemas(signal: AbortSignal): Promise<readonly VersionedSchema[]>;
  close(): void;
}

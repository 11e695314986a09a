// The cluster that a mirror copies, in no protocol. See docs/decisions/0055-mirrors.md.

import type { Acl, Growth, NodeId, Offset, PartitionId, PrincipalMap, SaslMechanism, TopicId } from "@varve/model";
import type { EpochEndOffset } from "./data.ts";
import type { GroupHistory } from "./groups.ts";
import type { Outcome } from "./outcome.ts";
import type { ImportedVersion, VersionedSchema } from "./schemas.ts";

export interface SourceLogin {
  readonly mechanism: Exclude<SaslMechanism, "OAUTHBEARER">;
  readonly username: string;
  readonly password: string;
}

export interface SourceTokenLogin {
  readonly mechanism: "OAUTHBEARER";
  readonly extensions: ReadonlyMap<string, string>;
  /**
   * Returns the OAuth token for a login to the source. It is called for each login.
   * @throws {ClusterError}
   */
  token(signal?: AbortSignal): Promise<string>;
}

export interface SourceAccess {
  /** The `host:port` of some of the source cluster's brokers. */
  readonly addresses: readonly string[];
  /** The PEM texts for TLS to the source; undefined for plaintext. Without `ca`, Node's CAs are trusted. */
  readonly tls:
    | { readonly ca?: string | undefined; readonly cert?: string | undefined; readonly key?: string | undefined }
    | undefined;
  /** The name that every broker's certificate must have, in place of the host that is dialled. */
  readonly serverName?: string | undefined;
  readonly login: SourceLogin | SourceTokenLogin | undefined;
  /** How a Kafka source's principals map to this cluster's users, for copying its ACLs. */
  readonly principals?: PrincipalMap | undefined;
  /**
   * Checks that the mirror may connect to an address. It is called before every connection, also to an advertised
   * address.
   * @throws {ClusterError} if that is not allowed.
   */
  checkAddress(address: string): void;
}

export interface SourceTopic {
  readonly topicId: TopicId;
  readonly name: string;
  /** The leader and leader epoch of each partition, by number. Empty while the source cannot describe the topic. */
  readonly partitions: readonly { readonly leader: NodeId | undefined; readonly leaderEpoch: number }[];
  /** As in `TopicDescription`. Kafka has none. */
  readonly growths?: readonly Growth[] | undefined;
}

export interface SourceCluster {
  readonly clusterId: string;
  /**
   * The source's topics that the login may describe. Internal topics are left out, except those that a standby (a
   * mirror of a whole cluster) copies.
   */
  readonly topics: readonly SourceTopic[];
  /** A producer id above every id that the source has issued; undefined if the source does not tell. */
  readonly nextProducerId: number | undefined;
  /**
   * The ids of recently deleted topics, if the source reports them. A topic that is only missing may have been
   * lost.
   */
  readonly deletedTopicIds?: readonly TopicId[] | undefined;
  /** The offsets topic of a Varve source, which can be read as an internal topic. */
  readonly offsetsTopic?: SourceTopic | undefined;
  /** The active feature level of a Varve source. */
  readonly featureLevel?: number | undefined;
}

/**
 * A partition of a mirror's source. A call fails for it unless its leader is in `leaderEpoch`, and its topic has
 * this id.
 */
export interface SourcePartition {
  readonly id: PartitionId;
  readonly topicName: string;
  readonly leaderEpoch: number;
}

export interface SourceRead extends SourcePartition {
  readonly from: Offset;
  /**
   * The offset below which an internal topic is read; later batches are unused. If one read of a call has it, all
   * must, and the call does not wait.
   */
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
  /**
   * The source group's committed offsets, never those of an open transaction. Empty only if the group has a
   * history.
   */
  readonly offsets: readonly SourceOffset[];
  /** What the source's group has subscribed to. Absent for a Kafka source, whose groups keep no such history. */
  readonly history?: GroupHistory | undefined;
}

/** A source's ACLs in Varve's terms. They never allow more than the source does. */
export interface SourceAcls {
  readonly acls: readonly Acl[];
  /**
   * The allow rules of source principals that would merge into one user here. Those that were copied earlier may
   * stay, but none may be added.
   */
  readonly held: readonly Acl[];
  /** ACLs that name the resources for which the source has a rule that is not in `acls`. */
  readonly leftOut: readonly Acl[];
  /** One warning for each rule that is left out, and for each principal that gets another name. */
  readonly warnings: readonly string[];
  /** Why some of the source's permissions are not copied until an operator acts, as text for the operator. */
  readonly problems: readonly string[];
}

export interface SourceSchemas {
  /** The source's schema versions, including soft-deleted ones. A schema comes after those that it references. */
  readonly versions: readonly VersionedSchema[];
  /** The highest schema id that the source is known to have issued, even to a schema that is not in `versions`. */
  readonly highestId: number;
  /** The subjects in Confluent's other contexts. They are not in `versions`, since each context has its own ids. */
  readonly contextSubjects: readonly string[];
}

/**
 * A mirror's client of its source cluster. Calls make one attempt, end within a timeout, and may overlap. They
 * throw `ClusterError`, with a message for an operator. A result is complete or the call throws. Lists of outcomes
 * are in request order.
 */
export interface MirrorSource {
  /**
   * Describes the source cluster and its topics. It also refreshes the addresses of the brokers that other calls
   * name.
   */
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
  /** Finds where leader epochs end in the source's partitions, as `BrokerApi.endOfEpoch` does. */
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
  /**
   * Waits until every transaction that has committed has its markers in all its partitions.
   * A source that cannot tell lacks the method.
   */
  awaitCommits?(signal: AbortSignal): Promise<void>;
  /** All consumer groups. A group that could not be read is a failure, whose message names it. */
  describeGroups(signal: AbortSignal): Promise<readonly Outcome<SourceGroup>[]>;
  /** The active schedules that the login may see, if the source has schedules. */
  describeSchedules?(signal: AbortSignal): Promise<readonly { readonly name: string; readonly topicName: string }[]>;
  /**
   * Reads the source's ACLs. For a Varve source, `records` also has its settings, users and quotas, in their
   * stored form.
   */
  describeAccess(signal: AbortSignal): Promise<SourceAcls & { readonly records: readonly Uint8Array[] }>;
  describeSchemas(signal: AbortSignal): Promise<SourceSchemas>;
  /**
   * Whether the source has deleted or replaced a schema version that `describeSchemas` lacks. False if it was
   * merely lost, or is hidden from the login.
   */
  hasDeletedSchema(version: ImportedVersion, signal: AbortSignal): Promise<boolean>;
  close(): void;
}

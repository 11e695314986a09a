// The calls that define, watch and promote mirrors, and those by which brokers run them.
// See docs/decisions/0055-mirrors.md.

import type { NodeId, Offset, PartitionId, TopicId } from "@varve/model";
import type { EpochEndOffset, EpochLookup } from "./data.ts";
import type { SourceGroup } from "./mirror-source.ts";
import type { Outcome } from "./outcome.ts";

export interface MirrorDefinition {
  readonly name: string;
  /** By `MirrorKey`. It includes credentials. */
  readonly config: ReadonlyMap<string, string>;
  readonly validateOnly: boolean;
}

export interface MirrorPlan {
  /** Whether the mirror copies a whole Varve cluster, including its queues, users and settings. */
  readonly isStandby: boolean;
  /** The number of the source's topics that the mirror selects. */
  readonly topicCount: number;
  /**
   * The number of selected topics that already exist in this cluster, and become read-only copies.
   */
  readonly returningTopicCount: number;
  readonly warnings: readonly string[];
}

export interface MirroredTopicStatus {
  readonly name: string;
  readonly partitionCount: number;
  /**
   * The number of the topic's offsets that the source has, and that are not committed in this
   * cluster.
   */
  readonly lag: number;
  /**
   * The state of the topic's copy. "failing" is retried. "paused" waits for an operator. "ended"
   * means that the source has deleted the topic.
   */
  readonly state: "copying" | "failing" | "paused" | "ended";
  /** The cause of any state but "copying", and what to do. */
  readonly problem: string;
}

export interface MirrorStatus {
  readonly name: string;
  /** The source cluster's address, as `kafka://host:port` or `varve://host:port`. */
  readonly from: string;
  readonly topicPattern: string;
  /** Whether the mirror copies a whole Varve cluster, including its queues, users and settings. */
  readonly isStandby: boolean;
  readonly isPromoting: boolean;
  /** An operator has paused the whole mirror. */
  readonly isPaused: boolean;
  /** The number of offsets left to copy in all topics, as of the source's last response. */
  readonly lag: number;
  /**
   * How far the mirror is behind: all that the source had this long ago is copied, apart from
   * paused topics. Undefined until that is known.
   */
  readonly behindMs: number | undefined;
  readonly topicCount: number;
  readonly groupCount: number;
  /** The status of up to 200 mirrored topics: those with a problem first, and then by lag. */
  readonly topics: readonly MirroredTopicStatus[];
  /** The mirror's problems that concern no single topic. */
  readonly problems: readonly string[];
  /**
   * What a forced promotion would leave out or change. A long list is shortened, and its last line
   * counts the rest.
   */
  readonly warnings: readonly string[];
  /**
   * The source's schemas that could not be imported. A long list is shortened, and its last line
   * counts the rest.
   */
  readonly missingSchemas: readonly string[];
}

export const mirrorStatusTopicsMax = 200;
export const mirrorStatusNotesMax = 200;

/** Any broker passes these on to the one that supervises the mirrors. */
export interface MirrorSupervision {
  describeMirrors(signal: AbortSignal): Promise<readonly MirrorStatus[]>;
  /**
   * Asks for a promotion. Unless it is forced or has begun, it is called off if the call is not repeated within 3 s.
   * @returns what it waits for. @throws {ClusterError} RESOURCE_NOT_FOUND, also once it is complete.
   */
  promoteMirror(name: string, isForced: boolean, signal: AbortSignal): Promise<string>;
}

export interface MirrorAction {
  /** "remove" deletes the copies, and ends as a promotion does. "split" moves some topics to a new mirror of the same source. */
  readonly kind: "pause" | "resume" | "remove" | "split";
  /** The pattern of the topics that a split moves, and the new mirror's name. Both are empty for other changes. */
  readonly topics: string;
  readonly newName: string;
}

export interface MirrorActionRequest extends MirrorAction {
  readonly name: string;
  readonly validateOnly: boolean;
}

/** Every call needs feature level 6. */
export interface MirrorApi extends MirrorSupervision {
  /**
   * Checks the source, and then creates the mirror. For an existing one it replaces the definition, and resumes
   * paused topics. @throws {ClusterError} before anything has changed.
   */
  saveMirror(definition: MirrorDefinition, signal: AbortSignal): Promise<MirrorPlan>;
  /** Needs feature level 7, and may be repeated. @throws {ClusterError} RESOURCE_NOT_FOUND, also during a promotion. */
  changeMirror(request: MirrorActionRequest, signal: AbortSignal): Promise<void>;
  /** For a mirror of this cluster. Rises with every change of the metadata, and covers those before the call. */
  describeMetadataIndex(signal: AbortSignal): Promise<number>;
  /** For a mirror of this cluster. As `BrokerApi.endOfEpoch`, with epoch -1 for none. */
  describeEpochEnds(lookups: readonly EpochLookup[], signal: AbortSignal): Promise<readonly Outcome<EpochEndOffset>[]>;
}

export interface MirroredTopicSpec {
  /** Its id in the source. */
  readonly topicId: TopicId;
  readonly name: string;
  /** All its overrides. */
  readonly config: ReadonlyMap<string, string>;
  /** The source's, by partition. */
  readonly leaderEpochs: readonly number[];
}

/** Adds or replaces a user, ACL, quota or setting, or removes it. */
export interface CopiedChange {
  /** In its stored form. */
  readonly record: Uint8Array;
  readonly isRemoval: boolean;
}

/** Its parts apply in this order. */
export interface MirrorChange {
  readonly name: string;
  /** Fences the brokers that run an earlier definition. 0 and any id for a definition. */
  readonly mirrorId: string;
  readonly revision: number;
  /** Not empty to define the mirror: the given keys, and `source.cluster.id`. Every topic must then succeed. */
  readonly config: ReadonlyMap<string, string>;
  /** Above 0 to issue only producer ids far above it from now on. */
  readonly sourceProducerId: number;
  /**
   * Topics that the source has deleted. Only those of a standby go, and those of a returning one only with `discard`.
   */
  readonly deletions: readonly TopicId[];
  readonly copied: readonly CopiedChange[];
  readonly topics: readonly MirroredTopicSpec[];
  readonly pauses: readonly { readonly topicId: TopicId; readonly cause: string }[];
  /** The partitions that get a new leader epoch, also during a promotion. */
  readonly renewals: readonly PartitionId[];
  readonly movedGroups: readonly string[];
  /** Each replaces the `TornRange` of a partition, which must still be in `leaderEpoch`. */
  readonly tornRanges: readonly {
    readonly id: PartitionId;
    readonly leaderEpoch: number;
    readonly startOffset: Offset;
    readonly endOffset: Offset;
  }[];
  /** Keys to add to the mirror's notes. From feature level 7. */
  readonly notes: readonly string[];
  readonly action: MirrorAction | undefined;
  /** "begin" stops the copying. "finish" opens the topics, and removes the mirror. */
  readonly promotion: "" | "begin" | "finish";
  readonly validateOnly: boolean;
}

export interface MirrorChanges {
  /**
   * Idempotent. @returns one outcome for each topic.
   * @throws {ClusterError} RESOURCE_NOT_FOUND if the mirror is gone, or has moved on.
   */
  alterMirror(change: MirrorChange, signal: AbortSignal): Promise<readonly Outcome<void>[]>;
}

export interface MirrorPoll {
  readonly name: string;
  readonly mirrorId: string;
  /** How far the topics that follow cuts may be copied. */
  readonly limits: readonly CopyLimit[];
}

export interface CopyLimit {
  readonly id: PartitionId;
  readonly endOffset: Offset;
  /** For a repartition topic: the copied state includes the records below this offset, so only those may be dropped. */
  readonly startOffset?: Offset | undefined;
}

/** A mirrored partition, as its leader sees it. */
export interface CopyReport {
  readonly id: PartitionId;
  /** The high watermark. */
  readonly endOffset: Offset;
  /** The last stable offset. */
  readonly stableOffset: Offset;
  /** The log is known to be a prefix of the source's. */
  readonly isVerified: boolean;
  /** The promotion's work on it is committed. */
  readonly isSealed: boolean;
  /** The source has compacted or deleted records that the copy needs within its limit. */
  readonly needsLaterCut: boolean;
  readonly problem: string;
}

export interface MirroredOffsets {
  readonly name: string;
  readonly supervisor: NodeId;
  /** Rises with each request of one incarnation of the supervisor. */
  readonly sequence: number;
  readonly groups: readonly SourceGroup[];
  /** Stores only the offsets of partitions in which the group has none. */
  readonly isProvisional: boolean;
  /** Deletes the offsets of these partitions, and a group that has no others. */
  readonly isDeletion: boolean;
}

export interface GroupRewind {
  /** The copy, whose leader sends the request in `leaderEpoch`. */
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** Where the copy ends, before it gets its source's records. */
  readonly endOffset: Offset;
  /** The partitions of the offsets topic that the receiver leads. */
  readonly shards: readonly number[];
  /** How far the source has redriven the partition's dead letters. These groups go back at least as far. */
  readonly sourceRedrives: readonly { readonly groupId: string; readonly offset: Offset; readonly metadata: string }[];
  /** Whether transactional output is about to be discarded. The groups that wrote to the topic then go back. */
  readonly discardsTransactions: boolean;
  /** The first offset that may be discarded. The redrives that wrote at or above it go back. */
  readonly discardedOffset: Offset | undefined;
  /** The open transactions that are about to be aborted in the partition. A group that has committed one goes back. */
  readonly abortedWriters: readonly { readonly producerId: number; readonly producerEpoch: number }[];
}

/** Between brokers. */
export interface MirrorPeerApi extends MirrorSupervision {
  /** @returns the partitions that the broker leads. */
  pollMirror(poll: MirrorPoll, signal: AbortSignal): Promise<readonly CopyReport[]>;
  /** Goes to the groups' coordinator. @returns the groups that it left alone, because they have members. */
  storeMirroredOffsets(request: MirroredOffsets, signal: AbortSignal): Promise<readonly string[]>;
  /**
   * Takes back the progress of groups on discarded records, and removes those groups' members. From feature level 7.
   * @returns the ids of the groups that record how far the partition's dead letters have been redriven.
   */
  rewindGroups(request: GroupRewind, signal: AbortSignal): Promise<readonly string[]>;
}

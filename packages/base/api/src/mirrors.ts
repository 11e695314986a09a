// The calls that define, watch and promote mirrors, and those by which brokers run them.
// See docs/decisions/0055-mirrors.md.

import type { Growth, NodeId, Offset, PartitionId, TopicId } from "@varve/model";
import type { TopicGrowths } from "./backup.ts";
import type { EpochEndOffset, EpochLookup } from "./data.ts";
import type { SourceGroup } from "./mirror-source.ts";
import type { Outcome } from "./outcome.ts";

export interface MirrorDefinition {
  readonly name: string;
  /** The mirror's settings, by `MirrorKey`. They include credentials. */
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
  /** Whether an operator has paused the whole mirror. */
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

/** The mirror calls that any broker passes on to the one that supervises the mirrors. */
export interface MirrorSupervision {
  describeMirrors(signal: AbortSignal): Promise<readonly MirrorStatus[]>;
  /**
   * Asks for a mirror's promotion. Unless it is forced or has begun, it is called off if the call is not repeated
   * within 3 s.
   * @returns what the promotion waits for.
   * @throws {ClusterError} RESOURCE_NOT_FOUND, also once it is complete.
   */
  promoteMirror(name: string, isForced: boolean, signal: AbortSignal): Promise<string>;
}

export interface MirrorAction {
  /**
   * What to do with the mirror. "remove" deletes the copies, and ends as a promotion does. "split" moves some
   * topics to a new mirror of the same source.
   */
  readonly kind: "pause" | "resume" | "remove" | "split";
  /** The pattern of the topics that a split moves, and the new mirror's name. Both are empty for other changes. */
  readonly topics: string;
  readonly newName: string;
}

export interface MirrorActionRequest extends MirrorAction {
  readonly name: string;
  readonly validateOnly: boolean;
}

/** The calls that define, watch and promote mirrors of other clusters. */
export interface MirrorApi extends MirrorSupervision {
  /**
   * Checks the source, and then creates the mirror. For an existing one it replaces the definition, and resumes
   * paused topics. @throws {ClusterError} before anything has changed.
   */
  saveMirror(definition: MirrorDefinition, signal: AbortSignal): Promise<MirrorPlan>;
  /**
   * Pauses, resumes, splits or removes a mirror. It may be repeated.
   * @throws {ClusterError} RESOURCE_NOT_FOUND, also during a promotion.
   */
  changeMirror(request: MirrorActionRequest, signal: AbortSignal): Promise<void>;
  /**
   * Returns this cluster's metadata index, for another cluster that mirrors it. The index rises with every change
   * of the metadata, and covers those before the call.
   */
  describeMetadataIndex(signal: AbortSignal): Promise<number>;
  /**
   * Finds where leader epochs end, for another cluster that mirrors this one. It works as `BrokerApi.endOfEpoch`,
   * with epoch -1 for none.
   */
  describeEpochEnds(lookups: readonly EpochLookup[], signal: AbortSignal): Promise<readonly Outcome<EpochEndOffset>[]>;
}

export interface MirroredTopicSpec {
  /** The topic's id in the source cluster. */
  readonly topicId: TopicId;
  readonly name: string;
  /** All settings that the mirrored topic overrides. */
  readonly config: ReadonlyMap<string, string>;
  /** The leader epoch of each partition in the source cluster. */
  readonly leaderEpochs: readonly number[];
  /** The topic's growths in the source cluster. */
  readonly growths?: readonly Growth[] | undefined;
}

/**
 * A change that a standby cluster copies from its source: it adds, replaces or removes a user, ACL, quota or
 * setting.
 */
export interface CopiedChange {
  /** The metadata record of the user, ACL, quota or setting, in its stored form. */
  readonly record: Uint8Array;
  readonly isRemoval: boolean;
}

/** A change to a mirror and its topics that the controller applies, part by part in the order of these fields. */
export interface MirrorChange {
  readonly name: string;
  /**
   * The mirror's id. With `revision`, it fences the brokers that run an earlier definition. A change that defines
   * the mirror has revision 0 and any id.
   */
  readonly mirrorId: string;
  readonly revision: number;
  /**
   * The mirror's new definition: the given keys, and `source.cluster.id`. Empty for any other change. With a
   * definition, every topic must succeed.
   */
  readonly config: ReadonlyMap<string, string>;
  /** The source's next producer id, or 0. From now on this cluster issues only ids far above it. */
  readonly sourceProducerId: number;
  /**
   * The topics that the source has deleted. Only a standby deletes its copies, and a former source that returns as
   * a standby does so only with `discard`.
   */
  readonly deletions: readonly TopicId[];
  readonly copied: readonly CopiedChange[];
  readonly topics: readonly MirroredTopicSpec[];
  readonly pauses: readonly { readonly topicId: TopicId; readonly cause: string }[];
  /** The mirrored partitions whose leader epoch the controller must raise. This also works during a promotion. */
  readonly renewals: readonly PartitionId[];
  /** Replaces the growths of mirrored topics, and raises their leader epochs. This also works during a promotion. */
  readonly grownTopics?: readonly TopicGrowths[] | undefined;
  readonly movedGroups: readonly string[];
  /**
   * For each listed partition, the new range of offsets in which its copy must not end, because the source's
   * compaction has made it inconsistent there (see `TornRange`). The partition must still be in `leaderEpoch`.
   */
  readonly tornRanges: readonly {
    readonly id: PartitionId;
    readonly leaderEpoch: number;
    readonly startOffset: Offset;
    readonly endOffset: Offset;
  }[];
  /**
   * Keys to add to the mirror's notes, which are facts about its progress that the metadata keeps.
   */
  readonly notes: readonly string[];
  readonly action: MirrorAction | undefined;
  /**
   * The step of a promotion to take, if any. "begin" stops the copying. "finish" opens the topics, and removes the
   * mirror.
   */
  readonly promotion: "" | "begin" | "finish";
  readonly validateOnly: boolean;
}

export interface MirrorChanges {
  /**
   * Applies a change to a mirror and its topics. Idempotent.
   * @returns one outcome for each topic.
   * @throws {ClusterError} RESOURCE_NOT_FOUND if the mirror is gone, or has moved on.
   */
  alterMirror(change: MirrorChange, signal: AbortSignal): Promise<readonly Outcome<void>[]>;
}

export interface MirrorPoll {
  readonly name: string;
  readonly mirrorId: string;
  /**
   * How far each partition may be copied, for the topics that must stay consistent with one point-in-time snapshot
   * of the source's offsets.
   */
  readonly limits: readonly CopyLimit[];
}

export interface CopyLimit {
  readonly id: PartitionId;
  readonly endOffset: Offset;
  /**
   * For a stream pipeline's repartition topic: the offset below which the copy may delete records, because the
   * copied pipeline state already includes them.
   */
  readonly startOffset?: Offset | undefined;
}

/** A mirrored partition, as its leader sees it. */
export interface CopyReport {
  readonly id: PartitionId;
  /** The high watermark of the partition's copy. */
  readonly endOffset: Offset;
  /** The last stable offset of the partition's copy. */
  readonly stableOffset: Offset;
  /** Whether the copy's log is known to be a prefix of the source's. */
  readonly isVerified: boolean;
  /**
   * Whether the partition is ready for the mirror's promotion: copying has stopped, and the aborts of its open
   * transactions are committed.
   */
  readonly isSealed: boolean;
  /**
   * Whether the source has compacted or deleted records that the copy needs below the offset up to which it may
   * copy ({@link CopyLimit}), so that this limit must rise.
   */
  readonly needsLaterCut: boolean;
  readonly problem: string;
}

export interface MirroredOffsets {
  readonly name: string;
  readonly supervisor: NodeId;
  /** A number that rises with each request of one incarnation of the mirrors' supervisor. */
  readonly sequence: number;
  readonly groups: readonly SourceGroup[];
  /** Whether to store only the offsets of partitions in which the group has none yet. */
  readonly isProvisional: boolean;
  /** Whether to delete the offsets of these partitions instead, and with them a group that has no others. */
  readonly isDeletion: boolean;
}

export interface GroupRewind {
  /** The mirrored partition that is being truncated. Its leader sends the request in `leaderEpoch`. */
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** The offset at which the mirrored partition ends, before it gets its source's records. */
  readonly endOffset: Offset;
  /** The partitions of the offsets topic that the receiver leads. */
  readonly shards: readonly number[];
  /**
   * For each group that sends the partition's dead letters back to their topic (a redrive), its offset in the
   * source cluster. These groups are rewound at least as far.
   */
  readonly sourceRedrives: readonly { readonly groupId: string; readonly offset: Offset; readonly metadata: string }[];
  /**
   * Whether the truncation discards records of transactions. The groups whose transactions wrote to the topic are
   * then rewound.
   */
  readonly discardsTransactions: boolean;
  /**
   * The first offset that the truncation may discard. A group that has sent dead letters back to this offset or
   * above is rewound.
   */
  readonly discardedOffset: Offset | undefined;
  /**
   * The producers whose open transactions are about to be aborted in the partition. A group that has committed
   * offsets in one of those transactions is rewound.
   */
  readonly abortedWriters: readonly { readonly producerId: number; readonly producerEpoch: number }[];
}

/** The calls between brokers that mirrors need. */
export interface MirrorPeerApi extends MirrorSupervision {
  /**
   * Tells a broker how far it may copy a mirror's partitions.
   * @returns a report on each of the mirror's partitions that the broker leads.
   */
  pollMirror(poll: MirrorPoll, signal: AbortSignal): Promise<readonly CopyReport[]>;
  /**
   * Stores the offsets of a source's groups, at their coordinator.
   * @returns the groups that it left alone, because they have members.
   */
  storeMirroredOffsets(request: MirroredOffsets, signal: AbortSignal): Promise<readonly string[]>;
  /**
   * Rewinds the consumer groups whose progress depends on records that a mirrored partition is about to discard,
   * and removes their members.
   * @returns the ids of the groups that record how far the partition's dead letters have been sent back.
   */
  rewindGroups(request: GroupRewind, signal: AbortSignal): Promise<readonly string[]>;
}

// The records of the offsets topic. Each replaces the previous one with its key; an undefined
// value is a tombstone.

import type {
  ClientIdentity,
  MemberIdentity,
  MemberSettings,
  OffsetHistoryEntry,
  PartitionRepair,
  ProducerIdentity,
  Rebalance,
} from "@varve/api";
import type { Offset, PartitionId, TopicId } from "@varve/model";
import type { OwnedPartition } from "../assignment.ts";

/** A topic that a group's transactions have written to while they advanced its offset in one input partition. */
export interface OutputStart {
  /**
   * The topic that the group's transactions wrote to. Undefined stands for every topic, in the last entry of a
   * list that is full.
   */
  readonly topicId: TopicId | undefined;
  /** The group's input offset before its first transaction that wrote to this output topic; 0 if it had none. */
  readonly inputOffset: Offset;
  /**
   * The last few producers whose transactions wrote to this output topic, oldest first, each with the epoch of its
   * latest transaction.
   */
  readonly writers: readonly ProducerIdentity[];
}

/**
 * The end of the records that a redrive (which sends dead letters back to their topic) has written to one
 * partition.
 */
export interface RedriveEnd {
  /** The topic to which the dead letters were sent back. Undefined stands for every topic, in a list that is full. */
  readonly topicId: TopicId | undefined;
  /**
   * The partition to which the dead letters were sent back. Undefined stands for every partition, in a list that
   * is nearly full.
   */
  readonly partition: number | undefined;
  /** The offset after the last dead letter that was sent back to the partition. */
  readonly endOffset: Offset;
}

export interface StoredOffset {
  /** The id of the offset's topic, which distinguishes a recreated topic from an earlier one with the same name. */
  readonly topicId: TopicId;
  /** The committed offset. It is negative if a Kafka client has reset the position. */
  readonly offset: Offset;
  readonly leaderEpoch: number | undefined;
  readonly metadata: string;
  readonly commitTimeMs: number;
  /** The member that committed the offset, and its sequence number. Undefined for a Kafka client. */
  readonly committer: { readonly memberId: string; readonly sequence: number } | undefined;
  /** The topics that hold transactional output for the records below `offset`, oldest first. */
  readonly outputs?: readonly OutputStart[] | undefined;
  /**
   * Where the dead letters below this offset were sent back to without a transaction. Set only on the offsets in
   * which a redrive, which resends dead letters, stores its progress.
   */
  readonly redriveEnds?: readonly RedriveEnd[] | undefined;
  /** The repair that the committing member applies. Only a pending offset stores it. */
  readonly repairId?: string | undefined;
}

export interface GroupMetadata {
  readonly epoch: number;
  readonly rebalances: readonly Rebalance[];
  /** While the group is empty, the pattern that its last member subscribed to. */
  readonly lastPattern: string | undefined;
  /** The topic to which the members write dead letters. The setting outlasts them, as their letters do. */
  readonly deadLetterTopic?: string | undefined;
  /** Whether the last members were the SDK's, or Kafka clients. Undefined if none has joined at feature level 9. */
  readonly isSdk?: boolean | undefined;
}

/** A topic that the group subscribes to, or did within the offset retention time. */
export interface GroupTopic {
  readonly topicId: TopicId;
  readonly topicName: string;
  readonly partitionCount: number;
  /**
   * The first partition that was created after the group subscribed. Without a committed offset, it and later ones
   * are read from their start.
   */
  readonly firstAddedPartition: number;
  /** When the last subscriber left; undefined while there is one. */
  readonly unsubscribedAtMs: number | undefined;
}

/** The partitions that a member holds now, on its way to its target assignment. */
export interface CurrentAssignment {
  /** The member's epoch, which is `staticLeaveEpoch` while a static member is stopped. */
  readonly epoch: number;
  readonly joinedInEpoch: number;
  readonly version: number;
  readonly assigned: readonly OwnedPartition[];
  readonly revoking: readonly OwnedPartition[];
}

export interface StoredClassicMember extends MemberIdentity, ClientIdentity {
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly protocolNames: readonly string[];
  /** The member's metadata for the group's protocol. */
  readonly subscription: Uint8Array;
  readonly assignment: Uint8Array;
}

export interface StoredClassicGroup {
  readonly protocolType: string;
  readonly generation: number;
  /** The group's selected assignment protocol. Empty if there is none, as `leaderId` is without a leader. */
  readonly protocolName: string;
  readonly leaderId: string;
  readonly changedAtMs: number;
  /** Whether the assignments are those of an earlier generation, or are about to be replaced. */
  readonly isRebalancing: boolean;
  readonly members: readonly StoredClassicMember[];
}

export interface HistoryEntry extends Omit<OffsetHistoryEntry, "topics"> {
  /** Orders the entries of a group's offset history. */
  readonly sequence: number;
  /** The group's position in each partition, as `pack` writes them. */
  readonly positions: string;
}

/** Tells the offset history that a commit skips records, instead of having handled them. It is not stored. */
export type OffsetMove = "seek" | "start" | undefined;

export interface OffsetPlace {
  readonly groupId: string;
  readonly topicName: string;
  readonly partition: number;
}

/** A record that commits an offset, as opposed to deleting one. */
export interface OffsetRecord extends OffsetPlace {
  readonly kind: "offset";
  readonly value: StoredOffset;
  readonly move?: OffsetMove;
}

/** An offset that takes effect if its transaction commits. */
export interface PendingOffsetRecord extends OffsetPlace {
  readonly kind: "pending";
  readonly producerId: number;
  readonly value: (StoredOffset & { readonly producerEpoch: number; readonly transactionNumber: number }) | undefined;
}

/** A running repair of the group's offset in one partition. */
export interface RepairRecord extends OffsetPlace {
  readonly kind: "repair";
  readonly value: PartitionRepair | undefined;
}

export type GroupRecord = { readonly groupId: string } & (
  | (Omit<OffsetRecord, "value"> & { readonly value: StoredOffset | undefined })
  | PendingOffsetRecord
  | RepairRecord
  | { readonly kind: "classic"; readonly value: StoredClassicGroup | undefined }
  | { readonly kind: "group"; readonly value: GroupMetadata | undefined }
  | { readonly kind: "history"; readonly slot: number; readonly value: HistoryEntry | undefined }
  | { readonly kind: "topics"; readonly value: readonly GroupTopic[] | undefined }
  | { readonly kind: "member"; readonly memberId: string; readonly value: MemberSettings | undefined }
  | { readonly kind: "target"; readonly memberId: string; readonly value: readonly PartitionId[] | undefined }
  | { readonly kind: "current"; readonly memberId: string; readonly value: CurrentAssignment | undefined }
);

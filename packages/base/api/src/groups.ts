// Consumer group operations: membership (KIP-848), committed offsets and administration.

import type { NodeId, Offset, PartitionId, TopicId } from "@varve/model";
import type { OffsetHistoryEntry } from "./offset-history.ts";
import type { Outcome } from "./outcome.ts";
import type { PartitionRestore, PipelineStatus, PipelineSummary } from "./pipelines.ts";
import type { PartitionRepair, WithholdTopicRequest } from "./repairs.ts";
import type { ClientWait, RecordToSkip, WaitReport } from "./waits.ts";

/** The `memberEpoch` of a heartbeat that joins the group. */
export const joinEpoch = 0;
/** The `memberEpoch` of a heartbeat that leaves the group. */
export const leaveEpoch = -1;
/**
 * The `memberEpoch` of a heartbeat with which a static member stops, but keeps its partitions until its session
 * times out.
 */
export const staticLeaveEpoch = -2;

/**
 * How a group spreads partitions: "uniform" balances them over all topics, and "range" gives each
 * member a consecutive range of each topic.
 */
export type AssignorName = "uniform" | "range";
/**
 * A group's state: "empty" has no members, "reconciling" is rebalancing, and in "stable" every
 * member has its partitions.
 */
export type GroupState = "empty" | "reconciling" | "stable";

export interface CoordinatorAddress {
  readonly nodeId: NodeId;
  readonly address: string;
}

/** What a member subscribes to, and how the coordinator should treat it. */
export interface MemberSettings {
  readonly topicNames: readonly string[];
  /**
   * The member's subscription pattern in RE2 syntax, matched against whole topic names. Never
   * matches internal topics.
   */
  readonly topicPattern: string | undefined;
  /**
   * The assignor that the member prefers. The group uses the assignor that most members name;
   * "uniform" if none does.
   */
  readonly assignor: AssignorName | undefined;
  /** The instance id that makes the member static (KIP-345); undefined for a dynamic member. */
  readonly instanceId: string | undefined;
  readonly clientId: string;
  /** The member's host, as the broker sees it. Does not affect the assignment. */
  readonly clientHost?: string | undefined;
  /** The member's rack, which is known only for Kafka clients. Does not affect the assignment. */
  readonly rackId?: string | undefined;
  /**
   * The assignors that the member offers, if it uses Kafka's classic protocol in a group that has
   * switched to the newer protocol.
   */
  readonly classicProtocols?: readonly string[] | undefined;
  /** The member is removed after this long without a heartbeat. */
  readonly sessionTimeoutMs: number;
  /** The member is removed if it takes longer than this to give up revoked partitions. */
  readonly rebalanceTimeoutMs: number;
  /** A dynamic member is removed this long after its connection closes, unless it reconnects. */
  readonly disconnectTimeoutMs: number;
}

export interface TopicPartitions {
  readonly topicId: TopicId;
  readonly partitions: readonly number[];
}

export interface AssignedTopic extends TopicPartitions {
  /** The topic's name. May be empty for a deleted topic that is still being revoked. */
  readonly topicName: string;
  /**
   * Partitions with this number or higher were created after the group subscribed. Without a
   * committed offset they are read from their start, so that no record is skipped.
   */
  readonly firstAddedPartition: number;
}

export interface GroupHeartbeatRequest {
  readonly groupId: string;
  /** The member's id, which the client chooses. A retried join keeps its id; a rejoin after fencing takes a new one. */
  readonly memberId: string;
  /** The latest epoch received, or `joinEpoch`, `leaveEpoch` or `staticLeaveEpoch`. */
  readonly memberEpoch: number;
  /** The highest `assignmentVersion` received; 0 before the first response. */
  readonly assignmentVersion: number;
  /** The member's subscription and timeouts. They are required to join; otherwise undefined means unchanged. */
  readonly settings: MemberSettings | undefined;
  /**
   * Every partition that the member may still process or commit. Leaving out revoked partitions
   * acks their revocation. Undefined acks nothing.
   */
  readonly owned: readonly TopicPartitions[] | undefined;
  /**
   * How long the coordinator may hold the response back while it has nothing new for the member, at most a third
   * of the session timeout. A later heartbeat of the same member releases it.
   */
  readonly waitMs: number;
  /** Why the member leaves, for the rebalance history. */
  readonly reason: string | undefined;
  /**
   * The progress of the state restores that a stream pipeline's member is running. The coordinator shows them
   * until the next heartbeat.
   */
  readonly restores?: readonly PartitionRestore[] | undefined;
  /**
   * Where the member writes dead letters. The group stores it if the member is joining, or if it has
   * none yet.
   */
  readonly deadLetterTopic?: string | undefined;
  /** Whether the member skips what a `PartitionRepair` marks as finished. */
  readonly appliesRepairs?: boolean | undefined;
}

export interface GroupHeartbeatResponse {
  readonly memberEpoch: number;
  /** A number that rises with each change of the member's epoch or assignment. Clients ignore older responses. */
  readonly assignmentVersion: number;
  /** All partitions that the member may own. Undefined if the request had the current version. */
  readonly assignment: readonly AssignedTopic[] | undefined;
}

export interface OffsetCommit {
  readonly id: PartitionId;
  /** The offset of the next record to read. */
  readonly offset: Offset;
  /** The leader epoch of the last record read, if known. */
  readonly leaderEpoch: number | undefined;
  readonly metadata: string;
  /**
   * The repair that starts with this administrative commit, or is still running at this committed offset. The group may
   * have members, but none may hold the partition.
   */
  readonly repair?: PartitionRepair | undefined;
  /**
   * The repair that the committing member applies. Any other commit ends a running repair, since its sender may have
   * repeated a key's old record, whose newer one the next member would skip.
   */
  readonly repairId?: string | undefined;
}

export interface CommitOffsetsRequest {
  readonly groupId: string;
  /** The member that commits. Undefined for an administrative commit, which creates the group if it is missing. */
  readonly member: { readonly memberId: string; readonly memberEpoch: number } | undefined;
  readonly offsets: readonly OffsetCommit[];
  /**
   * A number that rises with each commit of a member, and that a retry keeps. A delayed request then succeeds
   * without overwriting the member's later commits. If undefined, commits apply in order of arrival.
   */
  readonly sequence?: number | undefined;
  /**
   * The partitions to which a redrive (sending dead letters back to their topic) has copied the letters that this
   * commit counts as done. The commit must have a single offset, of the group that records the redrive's progress.
   */
  readonly redriveTargets?: readonly RedriveTarget[] | undefined;
  /** For an administrative commit that copies another group: that group's history, which is added to this one's. */
  readonly history?: GroupHistory | undefined;
  /**
   * Whether a client that is about to join sends these offsets as the group's start. The group may then have members,
   * and the commit skips each partition in which the group has an offset, or which it reads from its start.
   */
  readonly isStart?: boolean | undefined;
}

/** A partition to which a redrive, which sends dead letters back to their topic, has copied some. */
export interface RedriveTarget {
  readonly id: PartitionId;
  /** The leader epoch in which the partition acknowledged the first dead letter that was sent back to it. */
  readonly leaderEpoch: number;
  /** The offset after the last dead letter that was sent back to the partition. */
  readonly endOffset: Offset;
}

export interface CommittedOffset extends OffsetCommit {
  readonly topicName: string;
  readonly commitTimeMs: number;
}

/** What a group has subscribed to, which decides where it starts in a partition without an offset. */
export interface GroupHistory {
  /**
   * The topics to which the group has subscribed. A deleted topic is listed too, so that its name identifies a
   * recreated one.
   */
  readonly topics: readonly Omit<AssignedTopic, "partitions">[];
  /**
   * The pattern to which the group has subscribed. A topic that matches it and is not listed is newer than the
   * subscription.
   */
  readonly topicPattern: string | undefined;
}

/** Everything that decides which records a group reads next. */
export interface ExportedGroup {
  readonly offsets: readonly CommittedOffset[];
  /** What the group has subscribed to. */
  readonly history: GroupHistory;
}

export interface GroupSummary {
  readonly groupId: string;
  readonly state: GroupState;
  readonly memberCount: number;
  /**
   * The state statistics of a group that runs a stateful stream pipeline. Absent for other groups, and if the
   * caller may not describe the changelog.
   */
  readonly pipeline?: PipelineSummary | undefined;
  /**
   * The topic to which the group's SDK consumers or pipeline write records that fail (the `deadLetter` option).
   * Absent without one, and if the caller may not describe the topic.
   */
  readonly deadLetterTopic?: string | undefined;
}

export interface GroupPage {
  readonly groups: readonly GroupSummary[];
  readonly more: boolean;
}

export interface MemberDescription {
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly settings: MemberSettings;
  readonly assigned: readonly AssignedTopic[];
  /**
   * The partitions that the member must give up, but still owns. A classic member has all its
   * partitions here until it rejoins.
   */
  readonly revoking: readonly AssignedTopic[];
  /** The partitions that the member will own when the rebalance is complete. */
  readonly target: readonly AssignedTopic[];
}

export type RebalanceCause =
  | "member-joined"
  | "member-rejoined"
  | "member-left"
  | "member-disconnected"
  | "session-timeout"
  | "rebalance-timeout"
  | "subscription-changed"
  | "topics-changed"
  | "state-lost";

export interface Rebalance {
  readonly groupEpoch: number;
  /** When the rebalance began, in Unix milliseconds. */
  readonly timeMs: number;
  readonly cause: RebalanceCause;
  /**
   * A sentence that names the member or topics that caused the rebalance. Contains text chosen by
   * clients.
   */
  readonly detail: string;
  /** The number of partitions that the rebalance assigned to a new owner. */
  readonly movedPartitions: number;
}

export interface GroupDescription {
  readonly groupId: string;
  readonly state: GroupState;
  /** The group's epoch, which rises with each rebalance. In a classic group, the generation. */
  readonly groupEpoch: number;
  /**
   * The group's assignor: an `AssignorName`, or the protocol that a classic group has selected. An
   * empty classic group has none.
   */
  readonly assignor: string;
  /** Set if the group uses Kafka's classic protocol: "consumer", "connect" and so on. */
  readonly classicProtocolType?: string | undefined;
  readonly members: readonly MemberDescription[];
  /** The group's most recent rebalances, oldest first. They survive a change of coordinator. */
  readonly rebalances: readonly Rebalance[];
  /** Set while joins and commits wait because the coordinator cannot write: the reason, with advice. */
  readonly writeProblem?: string | undefined;
  /**
   * The state statistics of a group that runs a stateful stream pipeline. Absent for other groups, and if the
   * caller may not describe the changelog.
   */
  readonly pipeline?: PipelineStatus | undefined;
  /**
   * The topic to which the group's SDK consumers or pipeline write records that fail (the `deadLetter` option).
   * Absent without one, and if the caller may not describe the topic.
   */
  readonly deadLetterTopic?: string | undefined;
  /** Set if the group is the SDK's, and no member is a Kafka client or has the SDK of 0.5.0. */
  readonly isSdk?: boolean | undefined;
  /** What the members report to be stuck on, the oldest first. Absent if there is nothing. */
  readonly waits?: readonly ClientWait[] | undefined;
}

/**
 * The calls for consumer groups and their offsets. Those that name a group go to its coordinator. They reject with
 * NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS or REQUEST_TIMED_OUT when the caller
 * should find the coordinator again and retry; a write may have taken effect in that case. Responses reflect only
 * state that is committed to the offsets topic.
 */
export interface GroupApi {
  /**
   * Finds the broker that coordinates a group. Any broker responds, and creates the offsets topic on first use.
   * @throws {ClusterError} INVALID_GROUP_ID; UNSUPPORTED_VERSION until every node supports groups.
   */
  findCoordinator(groupId: string, signal: AbortSignal): Promise<CoordinatorAddress>;
  /**
   * Joins, stays in or leaves a group, and returns the member's assignment.
   * @param signal On the server, one signal for all heartbeats of a connection. It aborts when the connection
   * closes, which starts the `disconnectTimeoutMs` of its members.
   * @throws {ClusterError} UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH: drop all partitions and rejoin.
   * UNRELEASED_INSTANCE_ID: another member has the instance id and is not known to have stopped.
   * INCONSISTENT_GROUP_PROTOCOL: the group's classic members cannot share it, as those of Kafka Streams.
   * INVALID_REGULAR_EXPRESSION, INVALID_SESSION_TIMEOUT, GROUP_MAX_SIZE_REACHED, INVALID_REQUEST.
   */
  heartbeat(request: GroupHeartbeatRequest, signal: AbortSignal): Promise<GroupHeartbeatResponse>;
  /**
   * Commits a group's offsets, with one outcome per offset: STALE_MEMBER_EPOCH unless the member has owned the
   * partition since the epoch in the request, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION,
   * OFFSET_METADATA_TOO_LARGE. An administrative commit is atomic: it throws the first such failure and stores
   * nothing.
   * @throws {ClusterError} UNKNOWN_MEMBER_ID; NON_EMPTY_GROUP for an administrative commit.
   */
  commitOffsets(request: CommitOffsetsRequest, signal: AbortSignal): Promise<readonly Outcome<void>[]>;
  /**
   * Returns a group's committed offsets, in `topics` or in all topics. An unknown group has none.
   * @throws {ClusterError} UNSTABLE_OFFSET_COMMIT if a transaction has pending offsets in `topics`, after a short
   * wait for it to end. Without `topics`, pending offsets are ignored.
   */
  fetchOffsets(
    groupId: string,
    topics: readonly TopicPartitions[] | undefined,
    signal: AbortSignal,
  ): Promise<readonly CommittedOffset[]>;
  /**
   * Returns a group's offsets and subscription history, for copying it. It ignores pending offsets, and is empty
   * for an unknown group.
   */
  exportGroup(groupId: string, signal: AbortSignal): Promise<ExportedGroup>;
  /**
   * Returns a group's offset history, oldest first. The last entry is the present state.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND; UNSUPPORTED_VERSION below feature level 9.
   */
  offsetHistory(groupId: string, signal: AbortSignal): Promise<readonly OffsetHistoryEntry[]>;
  /**
   * Deletes a group's offsets in these partitions.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND, GROUP_SUBSCRIBED_TO_TOPIC.
   */
  deleteOffsets(groupId: string, topics: readonly TopicPartitions[], signal: AbortSignal): Promise<void>;
  /**
   * Groups stored in one partition of the offsets topic, with ids after `after`, in order. Goes to
   * the leader of that partition, so a full listing can never silently miss a coordinator.
   */
  listGroups(partition: number, after: string, signal: AbortSignal): Promise<GroupPage>;
  /**
   * Describes a group's members, assignment and recent rebalances.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND.
   */
  describeGroup(groupId: string, signal: AbortSignal): Promise<GroupDescription>;
  /** Deletes the group and its offsets. @throws {ClusterError} GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP. */
  deleteGroup(groupId: string, signal: AbortSignal): Promise<void>;
  /**
   * Tells one broker what a client is stuck on. Waits that the caller may not report, or that exceed the broker's
   * capacity, are dropped.
   * @returns the records of this report that an operator has asked to skip.
   */
  reportWaits(report: WaitReport, signal: AbortSignal): Promise<readonly RecordToSkip[]>;
  /**
   * Asks the sink that is stuck on this record to skip it. The response to its next report carries the request.
   * @throws {ClusterError} INVALID_REQUEST if no sink offers to skip the record.
   */
  skipRecord(record: RecordToSkip, signal: AbortSignal): Promise<void>;
  /**
   * Revokes a topic's partitions from the group's members for a while. A change of coordinator ends that early.
   * While another of the group's topics is withheld, it changes nothing.
   * @returns the partitions that a member or an open transaction still holds.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND; UNSUPPORTED_VERSION if a node or a member cannot apply a repair.
   */
  withholdTopic(request: WithholdTopicRequest, signal: AbortSignal): Promise<readonly number[]>;
}

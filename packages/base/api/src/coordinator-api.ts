// The group operations that only Kafka clients use: the classic protocol, KIP-848 heartbeats with
// partial updates, and offsets addressed by topic name.

import type { GroupApi, GroupState, TopicPartitions } from "./groups.ts";
import type { Outcome } from "./outcome.ts";

export type ClassicGroupState = "Empty" | "PreparingRebalance" | "CompletingRebalance" | "Stable";

export interface ClientIdentity {
  readonly clientId: string;
  readonly clientHost: string;
}

export interface MemberIdentity {
  /** The sender's member id; empty if it has none yet. */
  readonly memberId: string;
  /** The instance id of a static member (KIP-345); undefined for a dynamic one. */
  readonly instanceId: string | undefined;
}

/** The sender of a request, and the generation or member epoch that it believes to be current. */
export interface MemberGeneration extends MemberIdentity {
  readonly groupId: string;
  readonly generation: number;
}

export interface GroupProtocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

export interface JoinGroupRequest extends MemberIdentity, ClientIdentity {
  readonly groupId: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** The kind of group that the member joins, such as "consumer" or "connect". */
  readonly protocolType: string;
  /** The assignment protocols that the member supports, in order of preference. */
  readonly protocols: readonly GroupProtocol[];
  readonly reason: string | undefined;
  /** Whether the client can fetch a member id first and then join with it (KIP-394). */
  readonly requiresMemberId: boolean;
  /** Whether the client understands `skipAssignment` (KIP-814). */
  readonly canSkipAssignment: boolean;
}

export interface JoinedGroup {
  readonly kind: "joined";
  readonly memberId: string;
  readonly generation: number;
  readonly protocolName: string;
  readonly leaderId: string;
  /**
   * Whether the group's leader should compute no assignment, because it is a static member that has restarted and
   * the group keeps its assignment.
   */
  readonly skipAssignment: boolean;
  /** The group's members with their subscriptions. Only the group's leader gets them; the list is empty for others. */
  readonly members: readonly (MemberIdentity & { readonly metadata: Uint8Array })[];
}

export type JoinGroupResponse = JoinedGroup | { readonly kind: "member-id-required"; readonly memberId: string };

export interface SyncGroupRequest extends MemberGeneration {
  /** The group's protocol type as the member knows it. If set, it must match the group's, as must `protocolName`. */
  readonly protocolType: string | undefined;
  readonly protocolName: string | undefined;
  /** Each member's assignment. They are ignored unless the group's leader sends them. */
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[];
  /**
   * Whether the member may see a topic. If the coordinator assigns, as in a group of both protocols, it withholds
   * the topics that fail this check.
   */
  readonly isTopicVisible?: (topicName: string) => boolean;
}

export interface SyncGroupResponse {
  readonly protocolType: string;
  readonly protocolName: string;
  readonly assignment: Uint8Array;
}

export interface LeavingMember extends MemberIdentity {
  readonly reason: string | undefined;
}

/**
 * A heartbeat of Kafka's consumer protocol (KIP-848). An undefined field is unchanged since the member's last
 * heartbeat.
 */
export interface ConsumerHeartbeatRequest extends MemberIdentity, ClientIdentity {
  readonly groupId: string;
  readonly memberEpoch: number;
  readonly rackId: string | undefined;
  readonly rebalanceTimeoutMs: number | undefined;
  readonly topicNames: readonly string[] | undefined;
  /** The pattern of the topics to which the member subscribes. Empty removes the pattern. */
  readonly topicPattern: string | undefined;
  readonly assignor: string | undefined;
  readonly owned: readonly TopicPartitions[] | undefined;
}

export interface ConsumerHeartbeatResponse {
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly heartbeatIntervalMs: number;
  /** The partitions assigned to the member, or undefined if they are unchanged. */
  readonly assignment: readonly TopicPartitions[] | undefined;
}

export interface NamedPartition {
  readonly topicName: string;
  readonly partition: number;
}

export interface NamedOffset extends NamedPartition {
  /** The committed offset. Kafka clients reset a position by committing a negative one, which `GroupApi` hides. */
  readonly offset: number;
  readonly leaderEpoch: number | undefined;
  readonly metadata: string;
}

export interface FetchedOffset extends NamedOffset {
  /** Set if an incomplete transaction may still change the offset (KIP-447). */
  readonly isPending?: true | undefined;
}

/**
 * A consumer group in a listing. As in Kafka, a group that only ever had offsets is classic, with an empty
 * protocol type.
 */
export type GroupListing = { readonly groupId: string; readonly protocolType: string } & (
  | { readonly type: "classic"; readonly state: ClassicGroupState }
  | { readonly type: "consumer"; readonly state: GroupState }
);

export interface ClassicGroupDescription {
  readonly state: ClassicGroupState;
  readonly protocolType: string;
  /**
   * The group's selected assignment protocol. It is empty while a classic group rebalances, as are the members'
   * metadata and assignments.
   */
  readonly protocolName: string;
  readonly members: readonly (MemberIdentity &
    ClientIdentity & { readonly metadata: Uint8Array; readonly assignment: Uint8Array })[];
}

/**
 * The consumer group calls that only Kafka clients use. They fail over as those of `GroupApi` do. A request from a
 * classic member can also reject with UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION or
 * REBALANCE_IN_PROGRESS.
 */
export interface CoordinatorApi extends GroupApi {
  /**
   * Joins a classic group. Resolves when the next generation has formed, which can take a whole rebalance timeout.
   * @throws {ClusterError} INCONSISTENT_GROUP_PROTOCOL, INVALID_SESSION_TIMEOUT, GROUP_MAX_SIZE_REACHED.
   */
  joinGroup(request: JoinGroupRequest, signal: AbortSignal): Promise<JoinGroupResponse>;
  /**
   * Returns a classic member's assignment, once the group leader's is committed.
   * @throws {ClusterError} MESSAGE_TOO_LARGE.
   */
  syncGroup(request: SyncGroupRequest, signal: AbortSignal): Promise<SyncGroupResponse>;
  classicHeartbeat(sender: MemberGeneration): Promise<void>;
  /** Removes members of either protocol, by member id or instance id. One outcome per member. */
  leaveGroup(groupId: string, members: readonly LeavingMember[]): Promise<readonly Outcome<void>[]>;
  /**
   * Handles a Kafka consumer's KIP-848 heartbeat as `GroupApi.heartbeat` does, but always responds at once. A join
   * without a member id is given one.
   */
  consumerHeartbeat(request: ConsumerHeartbeatRequest, connection: AbortSignal): Promise<ConsumerHeartbeatResponse>;
  /**
   * Commits offsets by topic name, with one outcome per offset. A negative generation commits to a group without
   * members.
   * @param onOrdered Called once no later call can overtake this one, before it is replicated.
   */
  commitNamedOffsets(
    sender: MemberGeneration,
    offsets: readonly NamedOffset[],
    signal: AbortSignal,
    onOrdered?: () => void,
  ): Promise<readonly Outcome<void>[]>;
  /** All offsets of the group. An unknown group has none. A partition with only a pending offset has offset -1. */
  fetchNamedOffsets(groupId: string, signal: AbortSignal): Promise<readonly FetchedOffset[]>;
  /**
   * Deletes a group's offsets, with one outcome per partition: UNKNOWN_TOPIC_OR_PARTITION,
   * GROUP_SUBSCRIBED_TO_TOPIC.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND; NON_EMPTY_GROUP if the members are not consumers.
   */
  deleteNamedOffsets(
    groupId: string,
    partitions: readonly NamedPartition[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<void>[]>;
  /** The groups that this broker coordinates. */
  listLocalGroups(): Promise<readonly GroupListing[]>;
  /**
   * Describes a group of either protocol in the terms of Kafka's classic protocol.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND.
   */
  describeAsClassic(groupId: string, signal: AbortSignal): Promise<ClassicGroupDescription>;
}

// The state machine of one classic group:
// Empty → PreparingRebalance (members join) → CompletingRebalance (the leader assigns) → Stable.
//
// It sets no timers and writes nothing. After each change its owner writes `takeRecords()`, and it
// calls `expire()` at `deadlineMs`. A method that throws has changed nothing.

import type {
  ClassicGroupState,
  JoinedGroup,
  JoinGroupRequest,
  LeavingMember,
  MemberGeneration,
  MemberIdentity,
  Rebalance,
  RebalanceCause,
  SyncGroupRequest,
  SyncGroupResponse,
} from "@varve/api";
import { ClusterError } from "@varve/model";
import { type Clock, type MemoryGate, stateLimits } from "@varve/runtime";
import { countGained } from "../consumer-protocol.ts";
import { requireMemoryForMember, requireMemoryToGrow } from "../decide/growth.ts";
import { memberLabel } from "../decide/leave.ts";
import { epochOf } from "../decide/rebalance.ts";
import { classicGroupBytesMax, classicMemberFreeBytes, classicPartitionFreeBytes } from "../limits.ts";
import type { GroupRecord } from "../records/record.ts";
import { fencedInstance, type Group, rebalanceInProgress, unknownMember } from "../state.ts";
import { RebalanceHistory } from "./history.ts";
import {
  type ClassicMember,
  joiningMember,
  loadedMember,
  metadataOf,
  noBytes,
  rejectParked,
  sessionDeadlineMs,
  sizeOf,
  storedMember,
} from "./member.ts";
import { hasSameProtocolNames, hasSameProtocols, hasSameTopics, selectProtocol } from "./protocols.ts";
import { Roster } from "./roster.ts";

/**
 * How long a new classic group waits before its first rebalance, so that members which start together share a
 * generation.
 */
const initialRebalanceDelayMs = 100;

export interface ClassicGroupOptions {
  readonly clock: Pick<Clock, "wallMs" | "monotonicMs">;
  readonly groupSizeMax: number;
  readonly memory: MemoryGate;
  /**
   * Returns by how many bytes a classic group of this size may still grow, within the limit that it shares with
   * the other groups of its partition of the offsets topic.
   */
  readonly freeBytes: (sizeBytes: number) => number;
  /** How many partitions the group has offsets for. */
  readonly partitionCount: (groupId: string) => number;
  readonly onRebalance: (groupId: string, rebalance: Rebalance) => void;
}

export class ClassicGroup {
  readonly groupId: string;
  readonly #options: ClassicGroupOptions;
  readonly #members = new Roster();
  readonly #history: RebalanceHistory;
  #state: ClassicGroupState;
  #generation: number;
  #protocolType: string;
  #protocolName: string;
  #leaderId: string;
  #assignmentBytes = 0;
  /** The number of members whose JoinGroup request is waiting for the rebalance. */
  #joiningCount = 0;
  /** The cached time of the group's next timeout; undefined once a timeout may have come closer. */
  #deadlineMs: number | undefined;
  /** When the current phase of the rebalance began: the wait for JoinGroup requests, or for SyncGroup requests. */
  #phaseStartMs: number;
  #isInitialDelay = false;
  #isDirty = false;

  /** Runs a stored classic group. Its members get a full session timeout, and an interrupted rebalance starts again. */
  constructor(group: Group, options: ClassicGroupOptions) {
    const { groupId, classic, metadata } = group;
    const isRebalancing = classic?.isRebalancing === true;
    this.groupId = groupId;
    this.#options = options;
    this.#phaseStartMs = this.#nowMs;
    for (const member of classic?.members ?? []) this.#add(loadedMember(member, this.#nowMs));
    this.#history = new RebalanceHistory(metadata?.rebalances ?? [], isRebalancing, (entry) =>
      options.onRebalance(groupId, entry),
    );
    this.#state = this.#members.size === 0 ? "Empty" : isRebalancing ? "PreparingRebalance" : "Stable";
    this.#generation = classic?.generation ?? epochOf(group);
    this.#protocolType = classic?.protocolType ?? "";
    this.#protocolName = classic?.protocolName ?? "";
    this.#leaderId = classic?.leaderId ?? "";
  }

  get state(): ClassicGroupState {
    return this.#state;
  }

  get members(): readonly ClassicMember[] {
    return [...this.#members.values()];
  }

  get size(): number {
    return this.#members.size;
  }

  get sizeBytes(): number {
    return this.#members.sizeBytes + this.#assignmentBytes;
  }

  /**
   * The size of the members' metadata or of their assignments, whichever is larger. `classicGroupBytesMax` bounds
   * it.
   */
  get limitedBytes(): number {
    return Math.max(this.#members.sizeBytes, this.#assignmentBytes);
  }

  /** A monotonic time no later than the group's next timeout. Heartbeats only postpone it. */
  get deadlineMs(): number {
    this.#deadlineMs ??= Math.min(this.#phaseDeadlineMs(), ...this.members.map(sessionDeadlineMs));
    return this.#deadlineMs;
  }

  /**
   * Handles a JoinGroup request.
   * @param newId the id to give the sender, if it is not a member yet.
   */
  join(request: JoinGroupRequest, newId: string | undefined): Promise<JoinedGroup> {
    const previous = newId === undefined ? this.#find(request) : this.#members.holderOf(request.instanceId);
    const member = joiningMember(newId ?? request.memberId, request, previous, this.#nowMs);
    this.#checkJoin(request.protocolType, member, previous);
    const leaderId = this.#leaderId;
    if (previous !== undefined)
      this.#delete(previous, newId === undefined ? rebalanceInProgress() : fencedInstance(previous.instanceId));
    if (previous?.memberId === leaderId) this.#leaderId = member.memberId;
    this.#add(member);
    if (previous !== undefined) this.#afterDeparture(previous);
    this.#protocolType = request.protocolType;
    // The next coordinator would otherwise fence the replacement of a static member.
    if (previous !== undefined && newId !== undefined) this.#isDirty = true;

    const reason = request.reason ? `: ${request.reason}` : "";
    if (previous === undefined) {
      this.#rebalance("member-joined", member, "joined");
    } else if (!hasSameTopics(this.#protocolType, previous, member)) {
      this.#rebalance("subscription-changed", member, "changed its subscription");
    } else if (newId !== undefined && this.#state === "Stable" && this.#keepsProtocol(previous, member)) {
      const joined = this.#joined(member);
      // An older client must not learn that it leads, or it would compute an assignment in vain.
      const role = request.canSkipAssignment
        ? { skipAssignment: member.memberId === this.#leaderId }
        : { leaderId, members: [] };
      return Promise.resolve({ ...joined, ...role });
    } else if (newId === undefined && this.#isRetriedJoin(previous, member)) {
      return Promise.resolve(this.#joined(member));
    } else {
      this.#rebalance("member-rejoined", member, `rejoined${reason}`);
    }
    member.join = Promise.withResolvers();
    const { promise } = member.join;
    // While only static members were absent, the phase had no deadline.
    if (++this.#joiningCount === 1) this.#deadlineMs = undefined;
    this.#completeJoinIfReady();
    return promise;
  }

  sync(request: SyncGroupRequest): Promise<SyncGroupResponse> {
    const member = this.#authenticate(request);
    const { protocolType = this.#protocolType, protocolName = this.#protocolName } = request;
    if (this.#state === "PreparingRebalance") throw rebalanceInProgress();
    if (protocolType !== this.#protocolType || protocolName !== this.#protocolName) {
      throw new ClusterError(
        "INCONSISTENT_GROUP_PROTOCOL",
        `the group uses ${this.#protocolType} protocol ${this.#protocolName}`,
      );
    }
    if (this.#state === "CompletingRebalance" && member.memberId === this.#leaderId) this.#assign(request.assignments);
    member.owesSync = false;
    if (this.#state === "Stable") return Promise.resolve(this.#synced(member));
    member.sync?.reject(rebalanceInProgress());
    member.sync = Promise.withResolvers();
    return member.sync.promise;
  }

  heartbeat(sender: MemberGeneration): void {
    this.#authenticate(sender);
    if (this.#state === "PreparingRebalance") throw rebalanceInProgress();
  }

  /**
   * Checks that a member may commit offsets now. Members may before they rejoin, but not between the join and the
   * new assignment.
   */
  checkCommit(sender: MemberGeneration, isTransactional: boolean): void {
    this.#authenticate(sender);
    // Kafka's producers do not expect this error, and the next owner waits for pending offsets anyway.
    if (this.#state === "CompletingRebalance" && !isTransactional) throw rebalanceInProgress();
  }

  leave(leaving: LeavingMember): void {
    const member =
      (leaving.memberId === "" ? this.#members.holderOf(leaving.instanceId) : undefined) ?? this.#find(leaving);
    this.#evict(member, "member-left", leaving.reason ? `left: ${leaving.reason}` : "left");
    this.#completeJoinIfReady();
  }

  /** Applies the group's session and rebalance timeouts that are due. */
  expire(): void {
    this.#deadlineMs = undefined;
    for (const member of this.members) {
      if (sessionDeadlineMs(member) <= this.#nowMs)
        this.#evict(member, "session-timeout", `sent no heartbeat for ${member.sessionTimeoutMs} ms`);
    }
    if (this.#phaseDeadlineMs() <= this.#nowMs) this.#expirePhase();
    this.#completeJoinIfReady();
  }

  /** The records that store the changes since the last call. */
  takeRecords(): GroupRecord[] {
    if (!this.#isDirty) return [];
    this.#isDirty = false;
    const { groupId, members } = this;
    const protocolName = this.#state === "PreparingRebalance" ? selectProtocol(members)! : this.#protocolName;
    const value = {
      protocolType: this.#protocolType,
      generation: this.#generation,
      protocolName,
      leaderId: this.#leaderId,
      changedAtMs: this.#options.clock.wallMs(),
      isRebalancing: this.#state !== "Stable" && this.#state !== "Empty",
      members: members.map((member) => storedMember(member, protocolName)),
    };
    return [
      {
        kind: "group",
        groupId,
        value: { epoch: this.#generation, rebalances: this.#history.entries, lastPattern: undefined },
      },
      { kind: "classic", groupId, value },
    ];
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  #find(sender: MemberIdentity): ClassicMember {
    const member = this.#members.get(sender.memberId);
    if (member !== undefined && (sender.instanceId === undefined || sender.instanceId === member.instanceId))
      return member;
    throw this.#members.holderOf(sender.instanceId) === undefined
      ? unknownMember(this.groupId, sender.memberId)
      : fencedInstance(sender.instanceId);
  }

  /** Finds a member of the current generation and renews its session. */
  #authenticate(sender: MemberGeneration): ClassicMember {
    const member = this.#find(sender);
    if (sender.generation !== this.#generation) {
      throw new ClusterError(
        "ILLEGAL_GENERATION",
        `the group is in generation ${this.#generation}, not ${sender.generation}`,
      );
    }
    member.lastSeenMs = this.#nowMs;
    return member;
  }

  #checkJoin(protocolType: string, member: ClassicMember, previous: ClassicMember | undefined): void {
    const name = `group ${JSON.stringify(this.groupId)}`;
    if (this.#state !== "Empty" && protocolType !== this.#protocolType) {
      throw new ClusterError(
        "INCONSISTENT_GROUP_PROTOCOL",
        `${name} has the protocol type ${this.#protocolType}, not ${protocolType}`,
      );
    }
    if (!this.#members.sharesProtocol(member, previous)) {
      throw new ClusterError(
        "INCONSISTENT_GROUP_PROTOCOL",
        `the client has no assignor that all members of ${name} support`,
      );
    }
    if (previous === undefined && this.#members.size >= this.#options.groupSizeMax) {
      throw new ClusterError("GROUP_MAX_SIZE_REACHED", `${name} already has ${this.#members.size} members`);
    }
    const growth = sizeOf(member) - (previous === undefined ? 0 : sizeOf(previous));
    if (growth > Math.min(classicGroupBytesMax - this.#members.sizeBytes, this.#options.freeBytes(this.sizeBytes))) {
      throw new ClusterError(
        "GROUP_MAX_SIZE_REACHED",
        `${name} has no capacity for ${growth} more bytes of member metadata; ${stateLimits["group-member-bytes"].remedy}`,
      );
    }
    const { memory, partitionCount } = this.#options;
    if (previous === undefined) requireMemoryForMember(memory, this.groupId, this.size, partitionCount(this.groupId));
    if (growth > 0 && sizeOf(member) > this.#assuredBytes(1))
      requireMemoryToGrow(memory, this.groupId, "a new or larger member");
  }

  /**
   * Returns the size that the metadata, or the assignments, of this many members may have even if the node's
   * memory budget is used up.
   */
  #assuredBytes(memberCount: number): number {
    return (
      memberCount * classicMemberFreeBytes + this.#options.partitionCount(this.groupId) * classicPartitionFreeBytes
    );
  }

  #keepsProtocol(previous: ClassicMember, member: ClassicMember): boolean {
    return hasSameProtocolNames(previous, member) || selectProtocol(this.members) === this.#protocolName;
  }

  /**
   * Whether a join only repeats one whose response was lost. An unchanged join does, except that a stable group's
   * leader uses it to reassign.
   */
  #isRetriedJoin(previous: ClassicMember, member: ClassicMember): boolean {
    const canRepeat =
      this.#state === "CompletingRebalance" || (this.#state === "Stable" && member.memberId !== this.#leaderId);
    return canRepeat && hasSameProtocols(previous, member);
  }

  #add(member: ClassicMember): void {
    this.#members.add(member);
    this.#assignmentBytes += member.assignment.length;
    if (this.#deadlineMs !== undefined) this.#deadlineMs = Math.min(this.#deadlineMs, sessionDeadlineMs(member));
  }

  #delete(member: ClassicMember, error: ClusterError): void {
    if (member.join !== undefined) this.#joiningCount -= 1;
    rejectParked(member, error);
    this.#members.delete(member);
    this.#assignmentBytes -= member.assignment.length;
  }

  /**
   * Updates the rebalance's deadline after a member has left. The phase ends sooner if that member had the longest
   * rebalance timeout.
   */
  #afterDeparture({ rebalanceTimeoutMs }: ClassicMember): void {
    if (!this.#members.hasRebalanceTimeout(rebalanceTimeoutMs)) this.#deadlineMs = undefined;
  }

  #evict(member: ClassicMember, cause: RebalanceCause, what: string): void {
    this.#delete(member, unknownMember(this.groupId, member.memberId));
    this.#afterDeparture(member);
    this.#rebalance(cause, member, what);
  }

  /**
   * Starts a rebalance, and adds its cause to the group's rebalance history. If one is being prepared already,
   * only a timeout is added.
   */
  #rebalance(cause: RebalanceCause, member: ClassicMember, what: string): void {
    const isPreparing = this.#state === "PreparingRebalance";
    if (!isPreparing || cause === "session-timeout" || cause === "rebalance-timeout") {
      const detail = `${memberLabel(member.memberId, member)} ${what}`;
      this.#history.open({ groupEpoch: this.#generation + 1, timeMs: this.#options.clock.wallMs(), cause, detail });
    }
    if (isPreparing) return;
    for (const waiting of this.members.filter(({ sync }) => sync !== undefined)) {
      rejectParked(waiting, rebalanceInProgress());
      waiting.lastSeenMs = this.#nowMs;
    }
    this.#startPhase("PreparingRebalance");
  }

  #startPhase(state: ClassicGroupState): void {
    this.#isInitialDelay = this.#state === "Empty";
    this.#state = state;
    this.#phaseStartMs = this.#nowMs;
    this.#deadlineMs = undefined;
    this.#isDirty = true;
  }

  #phaseDeadlineMs(): number {
    const { members } = this;
    if (this.#isInitialDelay) return this.#phaseStartMs + initialRebalanceDelayMs;
    // Static members outlast the rebalance timeout, so with only those absent there is nothing to time out.
    const isWaiting = members.some(({ join, instanceId, owesSync }) =>
      this.#state === "PreparingRebalance" ? join !== undefined || instanceId === undefined : owesSync,
    );
    return isWaiting
      ? this.#phaseStartMs + Math.max(...members.map((member) => member.rebalanceTimeoutMs))
      : Number.POSITIVE_INFINITY;
  }

  #expirePhase(): void {
    const isPreparing = this.#state === "PreparingRebalance";
    const late = this.members.filter(({ join, instanceId, owesSync }) =>
      isPreparing ? join === undefined && instanceId === undefined : owesSync,
    );
    for (const member of late) {
      this.#evict(
        member,
        "rebalance-timeout",
        `did not ${isPreparing ? "rejoin" : "sync"} within ${member.rebalanceTimeoutMs} ms`,
      );
    }
    if (this.#joiningCount > 0) this.#completeJoin();
  }

  #completeJoinIfReady(): void {
    if (this.#state !== "PreparingRebalance" || (this.#isInitialDelay && this.#members.size > 0)) return;
    if (this.#joiningCount === this.#members.size) this.#completeJoin();
  }

  #completeJoin(): void {
    const { members } = this;
    const joined = members.filter(({ join }) => join !== undefined);
    this.#generation += 1;
    this.#joiningCount = 0;
    this.#protocolName = selectProtocol(members) ?? "";
    if (!joined.some(({ memberId }) => memberId === this.#leaderId)) this.#leaderId = joined[0]?.memberId ?? "";
    this.#startPhase(members.length === 0 ? "Empty" : "CompletingRebalance");
    if (members.length === 0) this.#history.finish(0);
    for (const member of members) member.owesSync = member.join !== undefined;
    for (const member of joined) {
      member.join!.resolve(this.#joined(member));
      member.join = undefined;
      member.lastSeenMs = this.#nowMs;
    }
  }

  #assign(assignments: SyncGroupRequest["assignments"]): void {
    const bytes = assignments.reduce((sum, { assignment }) => sum + assignment.length, 0);
    const bytesMax = Math.min(classicGroupBytesMax, this.#assignmentBytes + this.#options.freeBytes(this.sizeBytes));
    if (bytes > bytesMax)
      throw new ClusterError("MESSAGE_TOO_LARGE", `the assignments have ${bytes} bytes, the limit is ${bytesMax}`);
    if (bytes > Math.max(this.#assignmentBytes, this.#assuredBytes(this.size)))
      requireMemoryToGrow(this.#options.memory, this.groupId, "larger assignments");
    const byMember = new Map(assignments.map(({ memberId, assignment }) => [memberId, assignment]));
    let movedPartitions = 0;
    for (const member of this.members) {
      const assignment = new Uint8Array(byMember.get(member.memberId) ?? noBytes);
      movedPartitions += countGained(this.#protocolType, member.assignment, assignment);
      this.#assignmentBytes += assignment.length - member.assignment.length;
      member.assignment = assignment;
      if (member.sync === undefined) continue;
      member.sync.resolve(this.#synced(member));
      member.sync = undefined;
      member.lastSeenMs = this.#nowMs;
    }
    this.#history.finish(movedPartitions);
    this.#state = "Stable";
    this.#deadlineMs = undefined;
    this.#isDirty = true;
  }

  #joined({ memberId }: ClassicMember): JoinedGroup {
    const protocolName = this.#protocolName;
    const visible = memberId === this.#leaderId ? this.members : [];
    const members = visible.map((member) => ({
      memberId: member.memberId,
      instanceId: member.instanceId,
      metadata: metadataOf(member, protocolName),
    }));
    return {
      kind: "joined",
      memberId,
      generation: this.#generation,
      protocolName,
      leaderId: this.#leaderId,
      skipAssignment: false,
      members,
    };
  }

  #synced({ assignment }: ClassicMember): SyncGroupResponse {
    return { protocolType: this.#protocolType, protocolName: this.#protocolName, assignment };
  }
}

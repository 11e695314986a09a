// Serves heartbeats for one shard: runs the membership decisions, keeps a session for each member
// and pushes assignment changes by responding to long-polling (held) heartbeats.

import {
  type ConsumerHeartbeatRequest,
  type ConsumerHeartbeatResponse,
  type GroupHeartbeatRequest,
  type GroupHeartbeatResponse,
  joinEpoch,
  type LeavingMember,
  type Outcome,
  outcomeOf,
  type PartitionRestore,
  staticLeaveEpoch,
  type WithholdTopicRequest,
} from "@varve/api";
import { ClusterError } from "@varve/model";
import { StepQueue } from "../shard/index.ts";
import { changeMembers, type MemberChange } from "./decide/change-members.ts";
import { consumerResponse, resumeStaticMember, toHeartbeat } from "./decide/consumer-heartbeat.ts";
import { noteDeadLetterTopic } from "./decide/dead-letter-topic.ts";
import { noteClient } from "./decide/group-client.ts";
import { admit, hasSameSubscription } from "./decide/join.ts";
import { type ExpiryCause, leave, removalByExpiry, removalByLeave, removalByOperator, remove } from "./decide/leave.ts";
import { busyPartitions, requireRepairable } from "./decide/offset-repairs.ts";
import { reconcile } from "./decide/reconcile.ts";
import { repairMembership } from "./decide/repair.ts";
import { requireSubscription, validateHeartbeat } from "./decide/validate.ts";
import { admitGroup } from "./group-admission.ts";
import { MemberChanges } from "./member-changes.ts";
import { assignedTopics } from "./queries.ts";
import type { GroupRecord } from "./records/record.ts";
import { Session } from "./session.ts";
import type { ShardContext } from "./shard-context.ts";
import { existingGroup, type Group, type Groups, groupOfMember, hasClassicMembers } from "./state.ts";
import { WithheldTopics } from "./withheld-topics.ts";

/** Backoff for background writes while the offsets topic is not writable. */
export const retryBackoffMs = 1_000;

/** Prepares a group that runs the classic protocol for a heartbeat that joins it. May throw a `ClusterError`. */
type Upgrade = (group: Group, request: GroupHeartbeatRequest) => void;

export class Membership {
  readonly #shard: ShardContext;
  readonly #upgrade: Upgrade;
  readonly #withheld: WithheldTopics;
  /** The members' sessions, by group id and then member id. They mirror the members of the accepted state. */
  readonly #sessions = new Map<string, Map<string, Session>>();
  readonly #changes: MemberChanges;
  /**
   * The groups whose long-polling heartbeats are being checked for a new assignment, each with whether the check
   * must run again.
   */
  readonly #passes = new Map<string, boolean>();

  /**
   * Starts a session for each member of the loaded groups. Each gets a full session timeout to find this
   * coordinator.
   * @throws {ClusterError} if a group needs a repair that cannot be written.
   */
  constructor(shard: ShardContext, upgrade: Upgrade) {
    this.#shard = shard;
    this.#upgrade = upgrade;
    const { state, signal } = shard.store;
    this.#withheld = new WithheldTopics(shard.clock, signal, (groupId) => this.#reconcileSoon(groupId));
    this.#changes = new MemberChanges(shard.clock, state, (group, changes) => {
      const { records, response } = changeMembers(group, changes, shard.context());
      this.accept(group.groupId, records);
      return response;
    });
    for (const group of state.active) this.accept(group.groupId, repairMembership(group, shard.context()));
    for (const { groupId, members } of state.active)
      for (const memberId of members.keys()) this.#syncSession(groupId, memberId);
    signal.addEventListener("abort", () => {
      for (const sessions of this.#sessions.values()) for (const session of sessions.values()) session.close();
      this.#sessions.clear();
    });
  }

  /** Handles a heartbeat that joins, stays in or leaves a group. Implements `GroupApi.heartbeat`. */
  async heartbeat(request: GroupHeartbeatRequest, connection: AbortSignal): Promise<GroupHeartbeatResponse> {
    validateHeartbeat(request);
    if (request.settings !== undefined) requireSubscription(request.settings);
    return this.#whenCommitted(
      request.memberEpoch < joinEpoch
        ? this.#leave(request)
        : this.#schedule(request, () => this.#poll(request, connection)),
    );
  }

  /** Handles a Kafka consumer's heartbeat. Implements `CoordinatorApi.consumerHeartbeat`. */
  async consumerHeartbeat(sent: ConsumerHeartbeatRequest, connection: AbortSignal): Promise<ConsumerHeartbeatResponse> {
    const request = { ...sent, memberId: sent.memberId || this.#shard.uniqueId() };
    const { groupId, memberId, memberEpoch } = request;
    const heartbeat = toHeartbeat(this.#shard.store.state.get(groupId), request, this.#shard.configOf(groupId));
    validateHeartbeat(heartbeat);
    if (memberEpoch >= joinEpoch)
      return this.#whenCommitted(this.#schedule(heartbeat, () => this.#pollConsumer(request, connection)));
    await this.#whenCommitted(this.#leave(heartbeat));
    return { memberId, memberEpoch, heartbeatIntervalMs: 0, assignment: undefined };
  }

  /** Removes members at an operator's request. The caller waits for the commit. */
  remove(groupId: string, members: readonly LeavingMember[]): Promise<Outcome<void>[]> {
    const { store, context } = this.#shard;
    store.requireWritable();
    const removeOne = (member: LeavingMember) =>
      this.#changes.submit(groupId, {
        memberId: member.memberId || undefined,
        describe: (group) => removalByOperator(group, member),
        finish: async (isApplied) =>
          outcomeOf(() => {
            if (isApplied) return;
            const group = existingGroup(store.state, groupId);
            this.accept(groupId, remove(group, removalByOperator(group, member), context()));
          }),
      });
    return Promise.all(members.map(removeOne));
  }

  /** Implements `GroupApi.withholdTopic`. */
  withholdTopic(request: WithholdTopicRequest): Promise<readonly number[]> {
    return this.#shard.store.read((groups) => {
      const group = existingGroup(groups, request.groupId);
      requireRepairable(group, this.#shard.context(), this.memberWithoutRepairs(group.groupId));
      this.#withheld.set(request);
      return busyPartitions(group, request.topicId);
    });
  }

  /** Finds a running member whose heartbeats show that it cannot apply a repair. */
  memberWithoutRepairs(groupId: string): string | undefined {
    for (const [memberId, session] of this.#sessions.get(groupId) ?? [])
      if (!session.appliesRepairs && !session.isUnconfirmed && !session.isPresumedDead) return memberId;
    return undefined;
  }

  /** Restarts a member's session timeout. */
  renew(groupId: string, memberId: string): Session {
    const session = this.#sessions.get(groupId)!.get(memberId)!;
    session.renew(this.#shard.store.state.get(groupId)!.members.get(memberId)!.sessionTimeoutMs);
    return session;
  }

  /**
   * Yields the progress of restoring a stream pipeline's state, as the group's running members have last reported
   * it.
   */
  *restoresOf({ groupId, current }: Group): Iterable<PartitionRestore> {
    for (const [memberId, session] of this.#sessions.get(groupId) ?? [])
      if (!session.isPresumedDead && current.get(memberId)?.epoch !== staticLeaveEpoch) yield* session.restores ?? [];
  }

  async #whenCommitted<Response extends { readonly assignment: unknown }>(
    pending: Promise<Response>,
  ): Promise<Response> {
    const { store } = this.#shard;
    const response = await pending.catch(async (error) => {
      // A rejection can stem from uncommitted records too.
      await store.committed();
      throw error;
    });
    // "No change" reveals nothing uncommitted, so a slow follower does not delay heartbeats.
    if (response.assignment !== undefined) await store.committed();
    return response;
  }

  async #leave(request: GroupHeartbeatRequest): Promise<GroupHeartbeatResponse> {
    const { store, context } = this.#shard;
    await this.#changes.submit(request.groupId, {
      memberId: request.memberId,
      describe: (group) => removalByLeave(group, request),
      finish: async (isApplied) =>
        this.accept(request.groupId, isApplied ? [] : leave(store.state, request, context())),
    });
    return { memberEpoch: request.memberEpoch, assignmentVersion: request.assignmentVersion, assignment: [] };
  }

  /**
   * Serves a heartbeat at once, unless it may start a rebalance. It then waits to share one with other joins and
   * leaves.
   */
  #schedule<Response>(request: GroupHeartbeatRequest, serve: () => Promise<Response>): Promise<Response> {
    const { groupId, memberId, memberEpoch, assignmentVersion, settings } = request;
    const stored = this.#shard.store.state.get(groupId)?.members.get(memberId);
    const isJoin = memberEpoch === joinEpoch;
    if (settings === undefined || (!isJoin && (stored === undefined || hasSameSubscription(stored, settings))))
      return serve();
    const addition: MemberChange | undefined = isJoin && assignmentVersion === 0 ? { memberId, settings } : undefined;
    return this.#changes.submit(groupId, { memberId, describe: () => addition, finish: serve });
  }

  async #poll(request: GroupHeartbeatRequest, connection: AbortSignal): Promise<GroupHeartbeatResponse> {
    const { store, context } = this.#shard;
    const { groupId, memberId } = request;
    const session = this.#apply(request, connection);
    const group = store.state.get(groupId)!;
    store.accept(noteClient(group, true, context()));
    const { sessionTimeoutMs } = group.members.get(memberId)!;
    if (
      group.current.get(memberId)!.version === request.assignmentVersion &&
      request.waitMs > 0 &&
      !connection.aborted
    ) {
      await session.hold(request, Math.min(request.waitMs, sessionTimeoutMs / 3));
      store.signal.throwIfAborted();
    }
    return responseTo(request, store.state);
  }

  async #pollConsumer(request: ConsumerHeartbeatRequest, connection: AbortSignal): Promise<ConsumerHeartbeatResponse> {
    const { store, context, configOf } = this.#shard;
    const { groupId } = request;
    const config = configOf(groupId);
    const heartbeat = toHeartbeat(store.state.get(groupId), request, config);
    this.accept(groupId, resumeStaticMember(store.state.get(groupId), heartbeat));
    this.#apply(heartbeat, connection);
    const group = store.state.get(groupId)!;
    if (request.memberEpoch === joinEpoch) store.accept(noteClient(group, false, context()));
    // A client that never received a partition would never ack its revocation, so what it owns
    // also counts for a revocation that this heartbeat started.
    if (request.owned !== undefined) this.accept(groupId, reconcile(group, toHeartbeat(group, request, config)));
    return consumerResponse(group, request, heartbeat.assignmentVersion, config);
  }

  /**
   * Applies a group heartbeat: admits its sender as a member, renews its session and moves it toward its target
   * assignment.
   */
  #apply(request: GroupHeartbeatRequest, connection: AbortSignal): Session {
    const { store, context } = this.#shard;
    const { groupId, memberId } = request;
    store.signal.throwIfAborted();
    if (request.memberEpoch === joinEpoch) {
      admitGroup(this.#shard, groupId);
      const stored = store.state.get(groupId);
      if (stored !== undefined && hasClassicMembers(stored)) this.#upgrade(stored, request);
    }
    const livenessOf = (id: string) => this.#sessions.get(groupId)!.get(id)!;
    this.accept(groupId, admit(store.state, request, livenessOf, context()));

    const group = store.state.get(groupId)!;
    // This record changes no assignment, so `accept` must not report it as a rebalance.
    store.accept(noteDeadLetterTopic(group, request));
    const { disconnectTimeoutMs, instanceId } = group.members.get(memberId)!;
    const session = this.renew(groupId, memberId);
    session.release();
    session.attach(connection, instanceId === undefined ? disconnectTimeoutMs : undefined);
    this.accept(groupId, reconcile(group, request, this.#withheld.topicOf(groupId)));
    session.appliesRepairs = request.appliesRepairs === true;
    session.restores = request.restores && ownedRestores(group, memberId, request.restores);
    return session;
  }

  /**
   * Writes a group's records, updates its members' sessions to match, and responds to the long-polling heartbeats
   * whose assignment changes.
   */
  accept(groupId: string, records: readonly GroupRecord[]): void {
    this.#write(groupId, records);
    if (records.length > 0) this.#reconcileSoon(groupId);
  }

  #reconcileSoon(groupId: string): void {
    if (!this.#passes.has(groupId)) this.#shard.clock.defer(() => this.#reconcileHeld(groupId));
    this.#passes.set(groupId, true);
  }

  #write(groupId: string, records: readonly GroupRecord[]): void {
    const { store, onRebalance } = this.#shard;
    store.accept(records);
    for (const record of records) {
      if (record.kind === "current") this.#syncSession(groupId, record.memberId);
      // A classic group reports a rebalance when it is complete.
      if (record.kind === "group" && store.state.get(groupId)!.classic === undefined)
        onRebalance(groupId, record.value!.rebalances.at(-1)!);
    }
  }

  /** Creates, updates or closes a session after the member's current assignment changed. */
  #syncSession(groupId: string, memberId: string): void {
    const { store, clock } = this.#shard;
    const group = store.state.get(groupId)!;
    const settings = group.members.get(memberId);
    const sessions = this.#sessions.get(groupId) ?? new Map<string, Session>();
    if (settings === undefined) {
      sessions.get(memberId)?.close();
      sessions.delete(memberId);
      if (sessions.size === 0) this.#sessions.delete(groupId);
      return;
    }
    const { epoch, revoking } = group.current.get(memberId)!;
    const session = sessions.get(memberId) ?? new Session(clock, (cause) => this.#expire(groupId, memberId, cause));
    if (!sessions.has(memberId) || epoch === staticLeaveEpoch)
      session.setDeadline("session-timeout", settings.sessionTimeoutMs);
    session.setDeadline("rebalance-timeout", revoking.length > 0 ? settings.rebalanceTimeoutMs : undefined);
    session.release();
    this.#sessions.set(groupId, sessions.set(memberId, session));
  }

  #reconcileHeld(groupId: string): void {
    const { clock, store } = this.#shard;
    const steps = StepQueue.of(clock);
    this.#passes.set(groupId, false);
    for (const session of this.#sessions.get(groupId)?.values() ?? []) {
      if (session.heldRequest === undefined) continue;
      steps.push(() => {
        const request = session.heldRequest;
        if (request === undefined) return;
        // A held heartbeat acks no new revocation, so this frees nothing that needs another pass.
        const written = outcomeOf(() =>
          this.#write(groupId, reconcile(store.state.get(groupId)!, request, this.#withheld.topicOf(groupId))),
        );
        // The member's next heartbeat retries.
        if (written.kind === "failed") session.release();
      });
    }
    steps.push(() => {
      if (this.#passes.get(groupId)) clock.defer(() => this.#reconcileHeld(groupId));
      else this.#passes.delete(groupId);
    });
  }

  #expire(groupId: string, memberId: string, cause: ExpiryCause): void {
    const { store, context } = this.#shard;
    const sessionOf = () => this.#sessions.get(groupId)?.get(memberId);
    const session = sessionOf()!;
    // The member may leave, or come back, while its removal waits.
    const isDue = () => sessionOf() === session && (cause === "rebalance-timeout" || session.isPresumedDead);
    void this.#changes.submit(groupId, {
      memberId,
      describe: (group) => (isDue() ? removalByExpiry(group, memberId, cause) : undefined),
      finish: async () => {
        if (!isDue()) return;
        const group = store.state.get(groupId)!;
        const removed = outcomeOf(() =>
          this.accept(groupId, remove(group, removalByExpiry(group, memberId, cause), context())),
        );
        if (removed.kind === "failed" && isDue()) session.setDeadline(cause, retryBackoffMs);
      },
    });
  }
}

function ownedRestores(group: Group, memberId: string, restores: readonly PartitionRestore[]): PartitionRestore[] {
  const unreported = new Set(group.current.get(memberId)!.assigned.map(({ partition }) => partition));
  return restores.filter(({ partition }) => unreported.delete(partition));
}

function responseTo(
  { groupId, memberId, assignmentVersion }: GroupHeartbeatRequest,
  groups: Groups,
): GroupHeartbeatResponse {
  const group = groupOfMember(groups, groupId, memberId);
  const { epoch, version, assigned } = group.current.get(memberId)!;
  if (epoch === staticLeaveEpoch)
    throw new ClusterError("FENCED_MEMBER_EPOCH", `member ${memberId} has left the group`);
  const assignment = version === assignmentVersion ? undefined : assignedTopics(group, assigned);
  return { memberEpoch: epoch, assignmentVersion: version, assignment };
}

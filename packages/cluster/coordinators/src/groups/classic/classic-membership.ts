// Serves the classic protocol for one shard: hosts each group that has members, runs its timer,
// writes its records and holds responses until those are committed.
//
// A group is written when its phase changes, not on every join. The stored member list can thus
// trail during a rebalance, but it is empty exactly when the group is.

import {
  type JoinGroupRequest,
  type JoinGroupResponse,
  type LeavingMember,
  type MemberGeneration,
  type Outcome,
  outcomeOf,
  type SyncGroupRequest,
  type SyncGroupResponse,
} from "@varve/api";
import { ClusterError, failureOf } from "@varve/model";
import { EntityAmounts, sleep, type Timer, untilAborted } from "@varve/runtime";
import { StepQueue } from "../../shard/index.ts";
import { storableClientId, validateJoin } from "../decide/validate.ts";
import { admitGroup } from "../group-admission.ts";
import {
  classicGroupBytesMax,
  classicGroupShareBytes,
  classicShardBytesMax,
  largeGroupSizeMin,
  leavingMembersMax,
  pendingMembersMax,
} from "../limits.ts";
import { collectMsOf } from "../member-changes.ts";
import { retryBackoffMs } from "../membership.ts";
import type { ShardContext } from "../shard-context.ts";
import { type Group, groupOrNew, hasClassicMembers, rebalanceInProgress, unknownMember } from "../state.ts";
import { ClassicGroup, type ClassicGroupOptions } from "./classic-group.ts";
import { rejectParked } from "./member.ts";

/** Serves classic members in a group that runs the consumer protocol. */
export interface ClassicAdapter {
  join(group: Group, request: JoinGroupRequest, newId: string | undefined): JoinGroupResponse;
  sync(group: Group, request: SyncGroupRequest): SyncGroupResponse;
  heartbeat(group: Group, sender: MemberGeneration): void;
  remove(groupId: string, members: readonly LeavingMember[]): Promise<Outcome<void>[]>;
}

export class ClassicMembership {
  readonly #options: ShardContext & ClassicGroupOptions;
  readonly #mixed: () => ClassicAdapter;
  readonly #hosted = new Map<
    string,
    { readonly group: ClassicGroup; readonly timer: Timer; readonly sizeBytes: number }
  >();
  /** Group ids by the member ids that were issued but have not joined yet, oldest first. */
  readonly #pending = new Map<string, string>();
  #sizeBytes = 0;
  /** The size of each classic group that counts against `classicGroupBytesMax`. */
  readonly limitedBytes: EntityAmounts = new EntityAmounts();

  constructor(shard: ShardContext, mixed: () => ClassicAdapter) {
    this.#mixed = mixed;
    const freeBytes = (groupBytes: number) => {
      const withinShare = Math.min(classicGroupShareBytes - groupBytes, 2 * classicShardBytesMax - this.#sizeBytes);
      return Math.max(0, classicShardBytesMax - this.#sizeBytes, withinShare);
    };
    const { state, signal } = shard.store;
    const partitionCount = (groupId: string) => state.get(groupId)?.offsets.size ?? 0;
    this.#options = { ...shard, freeBytes, partitionCount };
    for (const group of state.active) if (hasClassicMembers(group)) this.adopt(group);
    signal.addEventListener("abort", () => {
      for (const { group, timer } of this.#hosted.values()) {
        timer.cancel();
        for (const member of group.members) rejectParked(member, signal.reason);
      }
    });
  }

  /** The total size of the subscriptions, assignments and names of all classic members. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns a running classic group. Undefined unless the group runs the classic protocol and has members. */
  get(groupId: string): ClassicGroup | undefined {
    return this.#hosted.get(groupId)?.group;
  }

  /** Whether a group that switches back to the classic protocol would fit within the size limits for classic groups. */
  canHost(group: Group): boolean {
    const { sizeBytes } = new ClassicGroup(group, this.#options);
    return sizeBytes <= Math.min(classicGroupBytesMax, this.#options.freeBytes(0));
  }

  /** Starts running a stored classic group that has members. */
  adopt(group: Group): void {
    this.#host(new ClassicGroup(group, this.#options));
  }

  /** Drops a group that has switched to the consumer protocol. Its waiting members join again. */
  release(groupId: string): void {
    const { group, timer, sizeBytes } = this.#hosted.get(groupId)!;
    this.#hosted.delete(groupId);
    this.#sizeBytes -= sizeBytes;
    this.limitedBytes.set(groupId, 0);
    timer.cancel();
    // A shared write may still be due, and must find nothing to store.
    group.takeRecords();
    for (const member of group.members) rejectParked(member, rebalanceInProgress());
  }

  join(request: JoinGroupRequest, signal: AbortSignal): Promise<JoinGroupResponse> {
    return this.#respond<JoinGroupResponse>(signal, async () => {
      validateJoin(request);
      const { store, uniqueId } = this.#options;
      const { groupId, memberId, instanceId, clientId } = request;
      admitGroup(this.#options, groupId);
      const stored = groupOrNew(store.state, groupId);
      let newId: string | undefined;
      if (memberId === "") {
        newId = `${instanceId ?? storableClientId(clientId)}-${uniqueId()}`;
        if (request.requiresMemberId && instanceId === undefined) return this.#issue(groupId, newId);
      } else if (this.#pending.get(memberId) === groupId) {
        this.#pending.delete(memberId);
        newId = memberId;
      }
      if (stored.members.size > 0) return this.#mixed().join(stored, request, newId);
      const group = this.get(groupId) ?? new ClassicGroup(stored, this.#options);
      const join = () => group.join(request, newId);
      const mayReplaceMember = instanceId !== undefined && newId !== undefined && group.state === "Stable";
      return mayReplaceMember && group.size >= largeGroupSizeMin
        ? this.#changeWithSharedWrite(group, join)
        : this.#change(group, join);
    });
  }

  sync(request: SyncGroupRequest, signal: AbortSignal): Promise<SyncGroupResponse> {
    return this.#respond(signal, async () => {
      const stored = this.#options.store.state.get(request.groupId);
      if (stored?.members.size) return this.#mixed().sync(stored, request);
      const group = this.#groupOf(request);
      return this.#change(group, () => group.sync(request));
    });
  }

  /**
   * Handles a classic member's heartbeat. Only a rejection waits for writes in flight, so a slow follower does not
   * delay heartbeats.
   */
  async heartbeat(sender: MemberGeneration): Promise<void> {
    const { store } = this.#options;
    store.signal.throwIfAborted();
    try {
      const stored = store.state.get(sender.groupId);
      if (stored?.members.size) this.#mixed().heartbeat(stored, sender);
      else this.#groupOf(sender).heartbeat(sender);
    } catch (error) {
      await store.committed();
      throw error;
    }
  }

  async leave(groupId: string, members: readonly LeavingMember[]): Promise<readonly Outcome<void>[]> {
    if (members.length > leavingMembersMax)
      throw new ClusterError("INVALID_REQUEST", `at most ${leavingMembersMax} members can leave at once`);
    const outcomes = await this.remove(groupId, members);
    await this.#options.store.committed();
    return outcomes;
  }

  /** Removes members from a group of either protocol, with one outcome for each. The caller waits for the commit. */
  remove(groupId: string, members: readonly LeavingMember[]): Outcome<void>[] | Promise<Outcome<void>[]> {
    if (this.#options.store.state.get(groupId)?.members.size) return this.#mixed().remove(groupId, members);
    const leaveAll = () =>
      members.map((member) =>
        outcomeOf(() => {
          if (this.#pending.get(member.memberId) === groupId) this.#pending.delete(member.memberId);
          else this.#groupOf({ groupId, ...member }).leave(member);
        }),
      );
    const group = this.get(groupId);
    return group === undefined ? leaveAll() : this.#change(group, leaveAll);
  }

  #groupOf({ groupId, memberId }: Pick<MemberGeneration, "groupId" | "memberId">): ClassicGroup {
    const group = this.get(groupId);
    if (group === undefined) throw unknownMember(groupId, memberId);
    return group;
  }

  /**
   * Issues a member id with which the client must join again. A client whose id is evicted gets UNKNOWN_MEMBER_ID
   * and asks for another.
   */
  #issue(groupId: string, memberId: string): JoinGroupResponse {
    if (this.#pending.size >= pendingMembersMax) this.#pending.delete(this.#pending.keys().next().value!);
    this.#pending.set(memberId, groupId);
    return { kind: "member-id-required", memberId };
  }

  /**
   * Awaits the response to a join or sync. An abort ends only the caller's wait: the member keeps its place in the
   * rebalance.
   */
  async #respond<Response>(signal: AbortSignal, request: () => Promise<Response>): Promise<Response> {
    signal.throwIfAborted();
    try {
      return await untilAborted(StepQueue.of(this.#options.clock).run(request), signal);
    } finally {
      if (!signal.aborted) await this.#options.store.committed();
    }
  }

  /**
   * Runs a change to a classic group, and stores it. A group cannot roll back, so it changes only while the store
   * accepts writes.
   */
  #change<Result>(group: ClassicGroup, change: () => Result): Result {
    this.#options.store.requireWritable();
    const result = change();
    this.#host(group);
    this.#write(group);
    return result;
  }

  /**
   * Runs a change to a classic group, and stores it together with others. Each write holds the whole group, so
   * static members that restart together share one.
   */
  async #changeWithSharedWrite<Result>(group: ClassicGroup, change: () => Promise<Result>): Promise<Result> {
    const { store, clock } = this.#options;
    store.requireWritable();
    const result = change();
    this.#host(group);
    const written = sleep(clock, collectMsOf(group.size)).then(() => this.#write(group));
    return (await Promise.all([result, written]))[0];
  }

  #write(group: ClassicGroup): void {
    const { store } = this.#options;
    try {
      store.accept(group.takeRecords());
    } catch (error) {
      // Closing fails every response that depends on the change.
      store.close(failureOf(error).message);
    }
  }

  /**
   * Registers a changed classic group: updates its timeout timer and the total size, and drops the group once it
   * is empty.
   */
  #host(group: ClassicGroup, delayMsMin = 0): void {
    const { clock } = this.#options;
    const { groupId, sizeBytes } = group;
    const before = this.#hosted.get(groupId);
    before?.timer.cancel();
    this.#sizeBytes += sizeBytes - (before?.sizeBytes ?? 0);
    this.#hosted.delete(groupId);
    this.limitedBytes.set(groupId, group.state === "Empty" ? 0 : group.limitedBytes);
    if (group.state === "Empty") return;
    const timer = clock.setTimer(Math.max(delayMsMin, Math.ceil(group.deadlineMs - clock.monotonicMs())), () =>
      this.#expire(group),
    );
    this.#hosted.set(groupId, { group, timer, sizeBytes });
  }

  #expire(group: ClassicGroup): void {
    try {
      this.#change(group, () => group.expire());
    } catch (error) {
      failureOf(error);
      this.#host(group, retryBackoffMs);
    }
  }
}

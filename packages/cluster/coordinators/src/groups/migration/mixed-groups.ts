// Serves classic members in a group that runs the consumer protocol, and switches a group between
// the two. No member leads: each reconciles alone, one step for each JoinGroup and SyncGroup.
//
// JoinGroup reports what the member owns and returns the group epoch as the generation. SyncGroup
// releases what the member gave up, and returns its partitions. Heartbeat asks for the next step.

import {
  type GroupHeartbeatRequest,
  type JoinedGroup,
  type JoinGroupRequest,
  joinEpoch,
  type LeavingMember,
  type MemberGeneration,
  type MemberIdentity,
  type MemberSettings,
  type Outcome,
  type SyncGroupRequest,
  type SyncGroupResponse,
} from "@varve/api";
import { ClusterError, type PartitionId } from "@varve/model";
import { byTopic, without } from "../assignment.ts";
import type { ClassicAdapter, ClassicMembership } from "../classic/classic-membership.ts";
import { consumerProtocolType, encodeAssignment } from "../consumer-protocol.ts";
import { admit, updateSettings } from "../decide/join.ts";
import { holderOf, missingMember } from "../decide/leave.ts";
import { epochOf } from "../decide/rebalance.ts";
import { availableTo, reconcile } from "../decide/reconcile.ts";
import type { Membership } from "../membership.ts";
import { assignedTopics } from "../queries.ts";
import type { GroupMetadata } from "../records/record.ts";
import type { ShardContext } from "../shard-context.ts";
import { type Group, Groups, isClassic, rebalanceInProgress, replay } from "../state.ts";
import {
  asClassicGroup,
  classicSettings,
  ownedPartitions,
  sharedProtocol,
  toClassicProtocol,
  toConsumerProtocol,
} from "./convert.ts";

export class MixedGroups implements ClassicAdapter {
  readonly #shard: ShardContext;
  readonly #membership: Membership;
  readonly #classic: ClassicMembership;
  /**
   * The group epochs, by their metadata objects, in which a group was found too large to switch back to the
   * classic protocol.
   */
  readonly #tooLarge = new WeakSet<GroupMetadata>();

  constructor(shard: ShardContext, membership: Membership, classic: ClassicMembership) {
    this.#shard = shard;
    this.#membership = membership;
    this.#classic = classic;
  }

  /**
   * Switches a classic group to the consumer protocol, for a heartbeat that joins it.
   * @throws {ClusterError} if the switch or the join would fail; the group is then unchanged.
   */
  upgrade(group: Group, request: GroupHeartbeatRequest): void {
    const { context } = this.#shard;
    const { groupId, metadata, topics } = group;
    const records = toConsumerProtocol(group, this.#classic.get(groupId)!.members, context());
    const trial = new Groups();
    replay(trial, { kind: "group", groupId, value: metadata });
    replay(trial, { kind: "topics", groupId, value: [...topics.values()] });
    for (const record of records) replay(trial, record);
    admit(trial, request, () => ({}), context());
    this.#membership.accept(groupId, records);
    this.#classic.release(groupId);
  }

  /**
   * Handles a classic member's JoinGroup in a group that runs the consumer protocol.
   * @param newId set if the sender is not a member yet.
   */
  join(group: Group, request: JoinGroupRequest, newId: string | undefined): JoinedGroup {
    const { store, context } = this.#shard;
    const { groupId, protocolType, protocols } = request;
    const memberId = newId ?? request.memberId;
    const { instanceId } = newId === undefined ? find(group, request) : request;
    const settings = classicSettings(groupId, protocolType, { ...request, instanceId });
    requireSharedProtocol(group, (instanceId && holderOf(group, instanceId)) ?? memberId, settings);
    const joining = { groupId, memberId, settings, memberEpoch: joinEpoch, assignmentVersion: 0 };
    this.#membership.accept(
      groupId,
      newId === undefined
        ? updateSettings(group, memberId, settings, context())
        : admit(store.state, { ...joining, owned: undefined, waitMs: 0, reason: undefined }, () => ({}), context()),
    );
    const current = group.current.get(memberId)!;
    const generation = epochOf(group);
    if (current.epoch !== generation)
      this.#membership.accept(groupId, [
        { kind: "current", groupId, memberId, value: { ...current, epoch: generation } },
      ]);
    const session = this.#membership.renew(groupId, memberId);
    // A join that the client gave up on can arrive late. It must not hide what the latest one owns.
    const owned = ownedPartitions(protocols, context().topics);
    session.ownedAtJoin = owned.concat(without(session.ownedAtJoin ?? [], owned));
    const protocolName = protocols[0]!.name;
    return { kind: "joined", memberId, generation, protocolName, leaderId: "", skipAssignment: false, members: [] };
  }

  sync(group: Group, request: SyncGroupRequest): SyncGroupResponse {
    const { groupId, memberId, isTopicVisible = () => true } = request;
    const { classicProtocols } = authenticate(group, request);
    const session = this.#membership.renew(groupId, memberId);
    const owned = session.ownedAtJoin;
    if (owned === undefined) throw rebalanceInProgress();
    // Acks an earlier revocation, starts the next, and acks that too if the member is eager.
    for (let step = 0; step < 3; step += 1) this.#reconcile(group, memberId, owned);
    session.ownedAtJoin = undefined;
    const topics = assignedTopics(group, group.current.get(memberId)!.assigned);
    return {
      protocolType: consumerProtocolType,
      protocolName: request.protocolName ?? classicProtocols![0]!,
      assignment: encodeAssignment(topics.filter(({ topicName }) => topicName !== "" && isTopicVisible(topicName))),
    };
  }

  /**
   * Handles a classic member's heartbeat in a group that runs the consumer protocol.
   * @throws {ClusterError} REBALANCE_IN_PROGRESS if the member must rejoin, as to give up or gain partitions.
   */
  heartbeat(group: Group, sender: MemberGeneration): void {
    const { groupId, memberId, generation } = sender;
    authenticate(group, sender);
    this.#membership.renew(groupId, memberId);
    const { assigned, revoking } = group.current.get(memberId)!;
    const mustRevoke = without(assigned, group.targets.get(memberId)!).length > 0;
    // Starts the rebalance timeout.
    if (mustRevoke) this.#reconcile(group, memberId, undefined);
    if (mustRevoke || revoking.length > 0 || availableTo(group, memberId).length > 0) throw rebalanceInProgress();
    for (const settings of group.members.values()) if (!isClassic(settings)) return;
    // A classic group has one generation, so every member first catches up with the group epoch.
    if (generation !== epochOf(group) || this.#downgrade(group)) throw rebalanceInProgress();
  }

  remove(groupId: string, members: readonly LeavingMember[]): Promise<Outcome<void>[]> {
    return this.#membership.remove(groupId, members);
  }

  #reconcile(group: Group, memberId: string, owned: readonly PartitionId[] | undefined): void {
    const { groupId } = group;
    const assignmentVersion = group.current.get(memberId)!.version;
    const records = reconcile(group, { groupId, memberId, assignmentVersion, owned: owned && byTopic(owned) });
    this.#membership.accept(groupId, records);
  }

  /**
   * Returns a group to the classic protocol if it can.
   * @returns whether it has.
   */
  #downgrade(group: Group): boolean {
    const { context } = this.#shard;
    if (this.#tooLarge.has(group.metadata!)) return false;
    for (const { epoch } of group.current.values()) if (epoch !== epochOf(group)) return false;
    const stored = asClassicGroup(group, context());
    if (!this.#classic.canHost({ ...group, classic: stored })) {
      this.#tooLarge.add(group.metadata!);
      return false;
    }
    this.#membership.accept(group.groupId, toClassicProtocol(group, stored, context()));
    this.#classic.adopt(group);
    return true;
  }
}

function find(group: Group, sender: MemberIdentity): MemberSettings {
  const settings = group.members.get(sender.memberId);
  if (!isClassic(settings) || (sender.instanceId ?? settings!.instanceId) !== settings!.instanceId)
    throw missingMember(group, sender);
  return settings!;
}

function authenticate(group: Group, sender: MemberGeneration): MemberSettings {
  const settings = find(group, sender);
  const { epoch } = group.current.get(sender.memberId)!;
  if (sender.generation !== epoch)
    throw new ClusterError("ILLEGAL_GENERATION", `the member is in generation ${epoch}, not ${sender.generation}`);
  return settings;
}

/**
 * Rejects a classic member that shares no protocol with the other classic members, since the group could then not
 * return to the classic protocol.
 */
function requireSharedProtocol({ groupId, members }: Group, replacedId: string, settings: MemberSettings): void {
  const others = [...members].filter(([memberId, other]) => memberId !== replacedId && isClassic(other));
  const offers = [settings, ...others.map(([, other]) => other)].map((each) => each.classicProtocols!);
  if (sharedProtocol(offers) !== undefined) return;
  throw new ClusterError(
    "INCONSISTENT_GROUP_PROTOCOL",
    `the client has no assignor that all classic members of group ${JSON.stringify(groupId)} support`,
  );
}

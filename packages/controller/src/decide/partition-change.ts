// Computes a partition's next ISR, eligible leader replicas (ELR) and leader. Every partition
// change goes through here. Source: KIP-966; Kafka's PartitionChangeBuilder.

import type { ElectionKind } from "@varve/api";
import {
  effectiveMinInSync,
  isMoveInSync,
  type MetadataImage,
  type PartitionState,
  slowBrokers,
  type TopicImage,
  unseatedBrokers,
  withoutDemoted,
} from "@varve/metadata";
import { isSameList, type NodeId } from "@varve/model";

/**
 * A broker's state for leader elections. A "draining" broker, which includes a demoted one, follows but leads only
 * as a last resort. A "down" broker is fenced or unregistered.
 */
export type BrokerState = "up" | "draining" | "down";

/** Broker states and topic config that affect a partition change. */
export interface PartitionRules {
  readonly brokerState: (node: NodeId) => BrokerState;
  /** The demoted (degraded) brokers that must leave the ISRs, the most harmful first; see `unseatedBrokers`. */
  readonly demoted?: readonly NodeId[];
  /** The demoted brokers that stay as a second copy; see `slowBrokers`. */
  readonly slow?: readonly NodeId[];
  /** Whether a broker is demoted because it stopped responding, and has no other reason not to lead. */
  readonly isOnlySilent?: (node: NodeId) => boolean;
  /** The topic's `min.insync.replicas` as configured, not capped at the replication factor. */
  readonly minInSyncReplicas: number;
  /** Whether unclean leader election is enabled. */
  readonly allowsUnclean: boolean;
}

/** A requested change to one partition. An empty one just reapplies the rules for its leader and ISR. */
export interface PartitionChange {
  /** The partition's new replicas and reassignment state. The lists and the throttle change together. */
  readonly assignment?: Required<Pick<PartitionState, "replicas" | "targetReplicas" | "addingReplicas">> &
    Pick<PartitionState, "throttleBytesPerSecond">;
  /**
   * The ISR that the leader asks for. It bumps the partition epoch even if the ISR is unchanged, which a leader
   * uses to fence an earlier request that may still be in flight.
   */
  readonly inSyncReplicas?: readonly NodeId[];
  /**
   * A broker that has restarted. It leaves the ISR to catch up, or if it is the only member, leads in a new leader
   * epoch.
   */
  readonly restarted?: NodeId;
  /**
   * Keeps the restarted broker in the ISR, because no other member is known to be alive. This is safe unless it
   * may have lost records (`lossy`): every ack waited for it, so it holds all committed records.
   */
  readonly staysInSync?: boolean;
  /** A broker that may have lost committed records. It leaves the ISR and the ELR. */
  readonly lossy?: NodeId;
  /** Whether the broker that may have lost records (`lossy`) has lost its entire log. */
  readonly isLogLost?: boolean;
  readonly election?: ElectionKind;
  /**
   * Bumps the leader epoch even if the leader stays, invalidating the progress that replicas
   * reported.
   */
  readonly isNewEpoch?: true;
  /** Set once a target replica has verified its log, so that a reassignment that drops replicas may end. */
  readonly isVerified?: true;
}

export function brokerStateIn(image: MetadataImage): (node: NodeId) => BrokerState {
  return (node) => {
    const broker = image.brokers.get(node);
    if (broker === undefined || broker.isFenced) return "down";
    return broker.isDraining || broker.demotion !== undefined ? "draining" : "up";
  };
}

export function rulesFor(image: MetadataImage, { config }: Pick<TopicImage, "config">): PartitionRules {
  return {
    brokerState: brokerStateIn(image),
    demoted: unseatedBrokers(image),
    slow: slowBrokers(image),
    isOnlySilent(node) {
      const broker = image.brokers.get(node);
      return broker?.demotion?.cause === "silent" && !broker.isDraining;
    },
    minInSyncReplicas: config["min.insync.replicas"],
    allowsUnclean: config["unclean.leader.election.enable"],
  };
}

/**
 * The state after `change`, or undefined if nothing changes.
 *
 * - Fenced brokers leave the ISR. If that empties it, the first live ELR member joins.
 * - Demoted brokers leave the ISR, unless min ISR or a reassignment needs them.
 * - The leader stays unless it is draining, demoted or out of the ISR; then the first live member leads.
 * - Nothing commits below min ISR, so former ISR and ELR members stay eligible meanwhile.
 * - A reassignment completes once its targets are in sync. If it drops a replica, which may hold the
 *   only intact copy of a batch, it also needs `isVerified`.
 * - The leader epoch is bumped when the leader changes, restarts or is lost.
 */
export function changedPartition(
  before: PartitionState,
  change: PartitionChange,
  rules: PartitionRules,
): PartitionState | undefined {
  let { replicas, targetReplicas, addingReplicas = [] } = change.assignment ?? before;
  const { lossy, isLogLost = false } = change;
  const lost = [...(before.lostReplicas ?? []), ...(lossy !== undefined && isLogLost ? [lossy] : [])];
  let inSync = inSyncAfter(before, change, replicas, lost, rules);
  const move = { replicas, targetReplicas, addingReplicas, inSyncReplicas: inSync };
  const isDropping = targetReplicas.length < replicas.length;
  if (isMoveInSync(rules.minInSyncReplicas, move) && (!isDropping || change.isVerified)) {
    const remaining = targetReplicas.filter((node) => inSync.includes(node));
    [replicas, targetReplicas, addingReplicas, inSync] = [targetReplicas, [], [], remaining];
  }
  const assignment = { replicas, targetReplicas, addingReplicas };
  if (rules.demoted?.length)
    inSync = withoutDemoted(inSync, rules.demoted, rules.minInSyncReplicas, assignment, rules.slow);
  const throttleBytesPerSecond =
    addingReplicas.length === 0 ? undefined : (change.assignment ?? before).throttleBytesPerSecond;
  const leader = leaderOf(inSync, replicas, before.leader, change.election, rules);
  const hasMinIsr = inSync.length >= effectiveMinInSync(rules.minInSyncReplicas, { replicas, addingReplicas });
  const eligible = hasMinIsr ? [] : completeReplicas(before, change, replicas).filter((node) => !inSync.includes(node));
  const lostReplicas = replicas.filter((node) => lost.includes(node) && !inSync.includes(node));

  const isNewLeadership =
    leader !== before.leader || change.isNewEpoch === true || (leader !== undefined && leader === change.restarted);
  const isSame =
    change.inSyncReplicas === undefined &&
    !isNewLeadership &&
    isSameList(replicas, before.replicas) &&
    isSameList(targetReplicas, before.targetReplicas) &&
    isSameList(addingReplicas, before.addingReplicas ?? []) &&
    throttleBytesPerSecond === before.throttleBytesPerSecond &&
    sameMembers(lostReplicas, before.lostReplicas ?? []) &&
    sameMembers(inSync, before.inSyncReplicas) &&
    sameMembers(eligible, before.eligibleReplicas);
  if (isSame) return undefined;
  return {
    replicas,
    inSyncReplicas: inSync,
    eligibleReplicas: eligible,
    targetReplicas,
    ...(addingReplicas.length === 0 ? {} : { addingReplicas }),
    ...(throttleBytesPerSecond === undefined ? {} : { throttleBytesPerSecond }),
    ...(lostReplicas.length === 0 ? {} : { lostReplicas }),
    leader,
    leaderEpoch: before.leaderEpoch + (isNewLeadership ? 1 : 0),
    partitionEpoch: before.partitionEpoch + 1,
  };
}

/**
 * The new ISR, in replica order; empty if no replica may lead.
 * @param lost replicas without a log, which an unclean election picks last.
 */
function inSyncAfter(
  before: PartitionState,
  change: PartitionChange,
  replicas: readonly NodeId[],
  lost: readonly NodeId[],
  rules: PartitionRules,
): readonly NodeId[] {
  const { inSyncReplicas = before.inSyncReplicas, restarted, staysInSync = false, lossy, election } = change;
  const inSync = replicas.filter(
    (node) => inSyncReplicas.includes(node) && node !== lossy && rules.brokerState(node) !== "down",
  );
  if (inSync.length > 1 && !staysInSync) return inSync.filter((node) => node !== restarted);
  if (inSync.length > 0) return inSync;
  const isUncleanAllowed = rules.allowsUnclean || election === "unclean";
  const others = replicas.filter((node) => node !== lossy && !lost.includes(node));
  const next =
    firstUp(completeReplicas(before, change, replicas), rules) ??
    (isUncleanAllowed ? (firstUp(others, rules) ?? firstUp(replicas, rules)) : undefined);
  return next === undefined ? [] : [next];
}

/** The replicas that hold all records committed before the change. */
function completeReplicas(
  before: PartitionState,
  { lossy }: PartitionChange,
  replicas: readonly NodeId[],
): readonly NodeId[] {
  const { inSyncReplicas, eligibleReplicas } = before;
  return replicas.filter(
    (node) => node !== lossy && (inSyncReplicas.includes(node) || eligibleReplicas.includes(node)),
  );
}

/**
 * Chooses the partition's leader.
 * @param inSync the new ISR, in replica order.
 */
function leaderOf(
  inSync: readonly NodeId[],
  replicas: readonly NodeId[],
  current: NodeId | undefined,
  election: ElectionKind | undefined,
  rules: PartitionRules,
): NodeId | undefined {
  const preferred = replicas[0]!;
  const canLead = (node: NodeId) => inSync.includes(node) && rules.brokerState(node) === "up";
  if (election === "preferred" && canLead(preferred)) return preferred;
  if (current !== undefined && canLead(current)) return current;
  // Without a spare replica, every `acks=all` write would wait for a silent broker under a new leader too.
  const hasSpare = replicas.length > rules.minInSyncReplicas;
  if (!hasSpare && current !== undefined && inSync.includes(current) && rules.isOnlySilent?.(current)) return current;
  // If the whole ISR is draining, the current leader stays. If it is demoted, the least harmful member leads.
  const { demoted = [] } = rules;
  const healthy = inSync.filter((node) => !demoted.includes(node));
  const next = healthy.find(canLead) ?? healthy.find((node) => node === current) ?? healthy[0];
  return next ?? demoted.findLast((node) => inSync.includes(node));
}

function firstUp(nodes: readonly NodeId[], { brokerState }: PartitionRules): NodeId | undefined {
  return nodes.find((node) => brokerState(node) === "up") ?? nodes.find((node) => brokerState(node) === "draining");
}

function sameMembers(some: readonly NodeId[], others: readonly NodeId[]): boolean {
  return some.length === others.length && some.every((node) => others.includes(node));
}

// The pure decisions that start, advance, change and end a plan. Each writes the plan's record in
// the same entry as its reassignments, so a new controller finds the two consistent.

import type { BalanceChange } from "@varve/api";
import {
  awaitsVerification,
  type BalancePlan,
  type MetadataImage,
  type MetadataRecord,
  type PartitionState,
  type RunningMove,
  replayAll,
} from "@varve/metadata";
import { ClusterError, isSameList, type NodeId } from "@varve/model";
import type { Decision } from "../decide/decision.ts";
import { removalRecords } from "../decide/file-settings.ts";
import { reassignPartitions } from "../decide/reassign-partitions.ts";
import { retirement } from "../decide/retired-brokers.ts";
import { availableBrokers, checkThrottle, holdsReplicas, runningPlan } from "./goal.ts";
import { finalReplicas, type QueuedMove, totalOf } from "./plan-moves.ts";

/** The most replica copies that one broker may send or receive at a time. */
export const movesPerBrokerMax = 8;
/** The most moves that a balancing plan runs at once, which bounds the size of its metadata record. */
export const runningMovesMax = 400;

/**
 * Returns the metadata records that store a new balancing plan. Replica moves that it takes over from the previous
 * plan get its throttle, or are reverted if their destination is not one of its brokers.
 */
export function startPlan(image: MetadataImage, plan: BalancePlan): readonly MetadataRecord[] {
  const isKept = ({ added }: RunningMove) => added.every((id) => plan.members.includes(id));
  return withRunningMoves(image, plan, isKept);
}

/**
 * Cancels the running balancing plan, or changes its throttle.
 * @throws {ClusterError} as `BalancingApi.alterBalance`.
 */
export function alterPlan(image: MetadataImage, { cancel, throttleBytesPerSecond }: BalanceChange): Decision<void> {
  checkThrottle(throttleBytesPerSecond);
  const plan = runningPlan(image);
  if (plan === undefined) {
    if (cancel && image.balancePlan?.state === "cancelled") return { records: [], response: undefined };
    throw new ClusterError("NO_REASSIGNMENT_IN_PROGRESS", "no balance or decommission is running");
  }
  const changed: BalancePlan = {
    ...plan,
    state: cancel ? "cancelled" : "running",
    throttleBytesPerSecond: throttleBytesPerSecond ?? plan.throttleBytesPerSecond,
  };
  return { records: withRunningMoves(image, changed, () => !cancel), response: undefined };
}

function withRunningMoves(
  image: MetadataImage,
  before: BalancePlan,
  isKept: (move: RunningMove) => boolean,
): readonly MetadataRecord[] {
  const { plan } = settle(image, before);
  const { throttleBytesPerSecond } = plan;
  // A revert fails if only the new replica has all records. That move then finishes on its own.
  const { records } = reassignPartitions(
    image,
    plan.running.map((move) => ({ id: move.id, replicas: isKept(move) ? move.replicas : [], throttleBytesPerSecond })),
  );
  const reverted = totalOf(plan.running.filter((move) => !isKept(move)));
  // A cancelled plan still shows how much it left undone.
  const undone = plan.state === "cancelled" && {
    movesQueued: plan.movesQueued + reverted.moves,
    bytesQueued: plan.bytesQueued + reverted.bytes,
  };
  return [...records, { kind: "balance-plan", plan: { ...plan, ...undone, running: plan.running.filter(isKept) } }];
}

/**
 * Updates a balancing plan from the metadata: counts the replica moves that have finished, and drops those that an
 * operator has replaced or cancelled.
 */
function settle(image: MetadataImage, plan: BalancePlan): { plan: BalancePlan; overridden: RunningMove[] } {
  const [running, done, overridden]: [RunningMove[], RunningMove[], RunningMove[]] = [[], [], []];
  for (const move of plan.running) {
    const state = stateOf(image, move);
    if (state === undefined || !isSameList(finalReplicas(state), move.replicas)) overridden.push(move);
    else (state.targetReplicas.length === 0 ? done : running).push(move);
  }
  const { moves, bytes } = totalOf(done);
  return {
    plan: { ...plan, running, movesDone: plan.movesDone + moves, bytesDone: plan.bytesDone + bytes },
    overridden,
  };
}

export interface Candidates {
  /** The balancing plan's next queued moves, which may start now if the limits allow. */
  readonly moves: readonly QueuedMove[];
  /** The number of replicas and bytes that all queued moves will copy. */
  readonly queued: { readonly moves: number; readonly bytes: number };
  /** The disk space that each broker can spare beyond its running moves. A broker that does not respond is absent. */
  readonly spareBytes: ReadonlyMap<NodeId, number>;
}

export interface Advance {
  readonly started: readonly QueuedMove[];
  /** The replica moves that were given up, because their partitions were deleted or reassigned by an operator. */
  readonly dropped: readonly RunningMove[];
  /**
   * Why the balancing plan's remaining moves cannot start or finish. The texts name no topic, since their reader
   * may not be authorized to see every topic.
   */
  readonly obstacles: ReadonlySet<string>;
}

/** Advances a balancing plan: counts its finished moves, and starts as many queued ones as the limits allow. */
export function advancePlan(image: MetadataImage, stored: BalancePlan, candidates: Candidates): Decision<Advance> {
  const { plan, overridden: dropped } = settle(image, stored);
  const spareBytes = new Map(candidates.spareBytes);
  const obstacles = new Set<string>();
  const load = new Map<NodeId | undefined, number>();
  const brokersOf = (move: RunningMove) => [stateOf(image, move)!.leader, ...move.added];
  const occupy = (move: RunningMove) => {
    for (const id of brokersOf(move)) load.set(id, (load.get(id) ?? 0) + 1);
  };
  for (const move of plan.running) {
    if (move.added.length > 0) occupy(move);
    const state = stateOf(image, move)!;
    if (awaitsVerification(image.topics.get(move.id.topicId)!.config["min.insync.replicas"], state)) continue;
    // Otherwise a move that has been copied runs on only while min ISR needs a replica that is to leave.
    const isCopied = move.added.every((id) => state.inSyncReplicas.includes(id));
    const obstacle =
      obstacleOf(image, move, isCopied ? move.replicas : move.added) ?? diskObstacle(move, 1, spareBytes);
    if (obstacle !== undefined) obstacles.add(obstacle);
  }
  const chosen: QueuedMove[] = [];
  const stale: QueuedMove[] = [];
  let slots = runningMovesMax - plan.running.length;
  for (const move of candidates.moves) {
    const state = stateOf(image, move);
    const isMember = (id: NodeId) => plan.members.includes(id) && image.brokers.has(id);
    if (state === undefined || !isSameList(finalReplicas(state), move.before) || !move.added.every(isMember)) {
      stale.push(move);
      continue;
    }
    // Emptying a broker is urgent. A mere balance starts no move of a partition that lacks a replica.
    const needed = plan.leaving.length > 0 ? move.added : move.replicas;
    const obstacle = obstacleOf(image, move, needed) ?? diskObstacle(move, move.bytes, spareBytes);
    if (obstacle !== undefined) obstacles.add(obstacle);
    else if (move.replicas.every((id) => state.inSyncReplicas.includes(id))) chosen.push(move);
    else if (slots > 0 && brokersOf(move).every((id) => (load.get(id) ?? 0) < movesPerBrokerMax)) {
      slots -= 1;
      occupy(move);
      for (const id of move.added) spareBytes.set(id, spareBytes.get(id)! - move.bytes);
      chosen.push(move);
    }
  }
  const { throttleBytesPerSecond } = plan;
  const { records, response: outcomes } = reassignPartitions(
    image,
    chosen.map(({ id, replicas }) => ({ id, replicas, throttleBytesPerSecond })),
  );
  for (const outcome of outcomes)
    if (outcome.kind === "failed") obstacles.add(`a move was rejected with ${outcome.failure.code}`);
  const started = chosen.filter((_, at) => outcomes[at]!.kind === "ok");
  const taken = totalOf([...started, ...stale]);
  // A reorder of in-sync replicas completes at once, and has nothing to count.
  const pending = started.filter(
    (move) => move.added.length > 0 || !move.replicas.every((id) => stateOf(image, move)!.inSyncReplicas.includes(id)),
  );
  // A later round of a decommission may need a broker that was down at its start.
  const available = plan.goal === "decommission" ? availableBrokers(image, plan.leaving) : [];
  const next: BalancePlan = {
    ...plan,
    members: [...new Set([...plan.members, ...available])],
    running: [...plan.running, ...pending.map(({ before: _, ...move }) => move)],
    movesQueued: candidates.queued.moves - taken.moves,
    bytesQueued: candidates.queued.bytes - taken.bytes,
  };
  const isSame =
    records.length === 0 &&
    next.members.length === stored.members.length &&
    next.running.length === stored.running.length &&
    next.movesQueued === stored.movesQueued;
  return {
    records: isSame ? [] : [...records, { kind: "balance-plan", plan: next }],
    response: { started, dropped: [...dropped, ...stale], obstacles },
  };
}

/** Why a replica move cannot proceed, if so. It needs a leader to copy from, and the `needed` brokers must be up. */
function obstacleOf(image: MetadataImage, move: RunningMove, needed: readonly NodeId[]): string | undefined {
  const { leader, replicas } = stateOf(image, move)!;
  const down = needed.find((id) => image.brokers.get(id)?.isFenced !== false);
  if (down !== undefined) return `broker ${down} is down`;
  return leader === undefined ? `a partition on broker ${replicas.join(", ")} has no leader` : undefined;
}

function diskObstacle(
  { added }: RunningMove,
  bytes: number,
  spareBytes: ReadonlyMap<NodeId, number>,
): string | undefined {
  for (const id of added) {
    const spare = spareBytes.get(id);
    if (spare === undefined) return `broker ${id} does not respond`;
    if (spare < bytes) return `the disk of broker ${id} is too full`;
  }
  return undefined;
}

/**
 * Ends a balancing plan. A decommission also unregisters its brokers.
 * @returns the reason, as text for an operator, if the plan cannot end because one of those brokers still has a
 * replica.
 */
export function finishPlan(image: MetadataImage, plan: BalancePlan): Decision<string | undefined> {
  const removed = plan.goal === "decommission" ? plan.leaving.flatMap((id) => image.brokers.get(id) ?? []) : [];
  const holder = removed.find(({ id }) => holdsReplicas(image, id));
  if (holder !== undefined)
    return { records: [], response: `a reassignment outside the plan still has a replica on broker ${holder.id}` };
  let records: readonly MetadataRecord[] = [];
  for (const broker of removed) {
    const removal = removalRecords(replayAll(image, records), broker.id);
    records = [...records, ...removal, retirement(image, broker)];
  }
  const balancedBrokers = plan.balancedBrokers.filter((id) => !plan.leaving.includes(id));
  const done: BalancePlan = { ...plan, state: "done", balancedBrokers, movesQueued: 0, bytesQueued: 0 };
  return { records: [...records, { kind: "balance-plan", plan: done }], response: undefined };
}

function stateOf({ topics }: MetadataImage, { id }: RunningMove): PartitionState | undefined {
  return topics.get(id.topicId)?.partitions.get(id.partition);
}

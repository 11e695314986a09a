// Computes the moves that a plan still needs: collects sizes and free space, and runs the planner.

import type { BalancePreview } from "@varve/api";
import type { BalancePlan, MetadataImage, PartitionState, RunningMove } from "@varve/metadata";
import {
  ClusterError,
  type NodeId,
  type PartitionId,
  type PlacementBroker,
  type PlacementOptions,
  type PlacementPartition,
  partitionKey,
  planPlacement,
  type Steps,
} from "@varve/model";
import { type Clock, TimeSlicer } from "@varve/runtime";
import { querySizes, type SurveyPorts } from "./survey.ts";

const previewChangesMax = 1_000;

export interface QueuedMove extends RunningMove {
  /** The partition's replicas when the move was planned. The move is dropped if they have changed since. */
  readonly before: readonly NodeId[];
}

export interface PlannedMoves {
  readonly moves: readonly QueuedMove[];
  readonly preview: Omit<BalancePreview, "planId">;
}

export interface PlanningOptions extends Pick<PlacementOptions, "scope" | "evensBytes"> {
  /** The keys of the partitions that an operator has moved since the plan started, and that the plan leaves alone. */
  readonly pinned: ReadonlySet<string>;
}

interface Partition extends PlacementPartition {
  readonly id: PartitionId;
  bytes: number;
}

/**
 * Computes the moves that a balancing plan still needs. Reassignments in progress count as finished. A broker that
 * is down keeps its share, so that a restart does not change the plan.
 * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT; the signal's reason.
 */
export async function planMoves(
  ports: SurveyPorts,
  image: MetadataImage,
  plan: BalancePlan,
  { scope, evensBytes, pinned }: PlanningOptions,
  signal: AbortSignal,
): Promise<PlannedMoves> {
  const { clock } = ports;
  const { partitions, byLeader } = await inSteps(clock, listPartitions(image, plan, pinned), signal);
  const surveyed = [...image.brokers.values()].map(async (broker): Promise<PlacementBroker> => {
    const led = byLeader.get(broker.id) ?? [];
    const ids = led.map(({ id }) => id);
    const response = await querySizes(ports, broker, ids, signal);
    if (response === undefined && !broker.isFenced)
      throw new ClusterError("INVALID_REPLICA_ASSIGNMENT", `broker ${broker.id} does not report its disk; try again`);
    for (const [at, bytes] of response?.sizes.entries() ?? []) led[at]!.bytes = bytes;
    const role = plan.leaving.includes(broker.id) ? "leaving" : plan.members.includes(broker.id) ? "member" : "fixed";
    return { ...broker, role, freeBytes: response?.spareBytes ?? Number.POSITIVE_INFINITY };
  });
  const brokers = await Promise.all(surveyed);
  const options = { scope, evensBytes, evensLeaders: true, allowsSharedDomains: plan.allowsSharedDomains };
  return inSteps(clock, movesOf(brokers, partitions, options), signal);
}

/**
 * Returns the start of an error message from computing a balancing plan, up to the first colon or semicolon. That
 * part names no topic, and so may be shown to any caller.
 */
export function causeOf(message: string): string {
  return message.split(/[:;]/)[0]!;
}

/** The replicas that a partition will have once any reassignment in progress has finished. */
export function finalReplicas({ replicas, targetReplicas }: PartitionState): readonly NodeId[] {
  return targetReplicas.length === 0 ? replicas : targetReplicas;
}

function* listPartitions(image: MetadataImage, plan: BalancePlan, pinned: ReadonlySet<string>) {
  const partitions: Partition[] = [];
  const byLeader = new Map<NodeId | undefined, Partition[]>();
  for (const topicId of image.topicIds.values()) {
    const topic = image.topics.get(topicId)!;
    for (const [number, state] of topic.partitions) {
      // No operator is there to decide on the records that only a lost broker has.
      if (plan.isAutomatic && state.leader === undefined) continue;
      const id = { topicId, partition: number };
      const isPinned = state.targetReplicas.length > 0 || pinned.has(partitionKey(id));
      const replicas = finalReplicas(state);
      const partition = { id, topic: topic.name, partition: number, replicas, bytes: 0, isPinned };
      if (!byLeader.has(state.leader)) byLeader.set(state.leader, []);
      byLeader.get(state.leader)!.push(partition);
      if (partitions.push(partition) % 256 === 0) yield;
    }
  }
  return { partitions, byLeader };
}

function* movesOf(
  brokers: readonly PlacementBroker[],
  partitions: readonly Partition[],
  options: PlacementOptions,
): Steps<PlannedMoves> {
  const placement = yield* planPlacement(brokers, partitions, options);
  const moves: QueuedMove[] = [];
  let leaderChanges = 0;
  for (const { partition, replicas, added } of placement.changes) {
    const { id, replicas: before, bytes } = partition;
    if (replicas[0] !== before[0]) leaderChanges += 1;
    if (moves.push({ id, before, replicas, added, bytes }) % 256 === 0) yield;
  }
  const changes = placement.changes.slice(0, previewChangesMax).map(({ partition: one, replicas: after }) => {
    return { topic: one.topic, partition: one.partition, before: one.replicas, after, bytes: one.bytes };
  });
  const loads = placement.brokers.map(({ id, before, after }) => ({ brokerId: id, before, after }));
  return { moves, preview: { ...totalOf(moves), leaderChanges, brokers: loads, changes } };
}

/** Counts the replicas that the given moves copy, and adds up their size. */
export function totalOf(moves: Iterable<RunningMove>): { readonly moves: number; readonly bytes: number } {
  const total = { moves: 0, bytes: 0 };
  for (const { added, bytes } of moves) {
    total.moves += added.length;
    total.bytes += added.length * bytes;
  }
  return total;
}

async function inSteps<Result>(clock: Clock, steps: Steps<Result>, signal: AbortSignal): Promise<Result> {
  const slicer = new TimeSlicer(clock);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (!slicer.shouldYield) continue;
    await slicer.yieldNow();
    signal.throwIfAborted();
  }
}

// The records of balancing and decommissioning, with their encoding and rules. They are written
// only from feature level 5.

import { type NodeId, type PartitionId, type TopicId, uuidFromText, uuidToText } from "@varve/model";
import type { contract } from "@varve/proto";

/** A partition reassignment that a balancing plan has started. */
export interface RunningMove {
  readonly id: PartitionId;
  /** The replicas that the partition will have after the move. */
  readonly replicas: readonly NodeId[];
  /** The target replicas that are new, and must copy the log. */
  readonly added: readonly NodeId[];
  /** The size of one replica when the move was planned. */
  readonly bytes: number;
}

/** A balancing plan's goal and progress. Moves that have not started follow from the goal, and are not stored. */
export interface BalancePlan {
  readonly planId: number;
  readonly goal: "balance" | "decommission";
  readonly state: "running" | "done" | "cancelled";
  readonly isAutomatic: boolean;
  readonly allowsSharedDomains: boolean;
  /** The limit on what each broker sends, and on what it receives, for the plan's moves; 0 for no limit. */
  readonly throttleBytesPerSecond: number;
  /** When the plan started, in Unix milliseconds. */
  readonly startedMs: number;
  /** The brokers that may receive replicas. */
  readonly members: readonly NodeId[];
  /** The brokers to empty. */
  readonly leaving: readonly NodeId[];
  /** The brokers that the latest balancing run included. Any other broker has joined the cluster since. */
  readonly balancedBrokers: readonly NodeId[];
  readonly running: readonly RunningMove[];
  /** The number of replicas that the plan has finished moving. */
  readonly movesDone: number;
  readonly bytesDone: number;
  readonly movesQueued: number;
  readonly bytesQueued: number;
}

/** The metadata record that replaces the stored balancing plan. */
export interface BalancePlanRecord {
  readonly kind: "balance-plan";
  readonly plan: BalancePlan;
}

/** Identifies a decommissioned broker. */
export interface RetiredBroker {
  /** The broker's latest process. */
  readonly incarnation: string;
  /** The broker's data directory, on which a later process stays out too. Omitted below feature level 9. */
  readonly directoryId?: string;
}

/** The metadata record that keeps a decommissioned broker from registering again. */
export interface RetiredBrokerRecord extends Partial<RetiredBroker> {
  /** Without an `incarnation`, the record readmits the broker, which needs feature level 9. */
  readonly kind: "retired-broker";
  readonly brokerId: NodeId;
}

export type BalanceRecord = BalancePlanRecord | RetiredBrokerRecord;

export function balanceMessage(record: BalanceRecord): contract.MetadataRecordInput {
  if (record.kind === "retired-broker") {
    const { brokerId, incarnation, directoryId } = record;
    const ids = {
      ...(incarnation && { incarnation: uuidFromText(incarnation) }),
      ...(directoryId && { directoryId: uuidFromText(directoryId) }),
    };
    return { retiredBroker: { brokerId, ...ids } };
  }
  const running = record.plan.running.map(({ id, ...move }) => ({
    ...move,
    topicId: uuidFromText(id.topicId),
    partition: id.partition,
  }));
  return { balancePlan: { ...record.plan, running } };
}

/** Converts a decoded protobuf record about balancing. Undefined for a record of any other kind. */
export function balanceRecordOf({ balancePlan, retiredBroker }: contract.MetadataRecord): BalanceRecord | undefined {
  if (retiredBroker != null) {
    const { brokerId, incarnation, directoryId } = retiredBroker;
    const directory = directoryId.length > 0 && { directoryId: uuidToText(directoryId) };
    return {
      kind: "retired-broker",
      brokerId,
      ...(incarnation.length > 0 && { incarnation: uuidToText(incarnation), ...directory }),
    };
  }
  if (balancePlan == null) return undefined;
  const running = balancePlan.running.map(({ topicId, partition, replicas, added, bytes }) => ({
    id: { topicId: uuidToText(topicId) as TopicId, partition },
    replicas,
    added,
    bytes,
  }));
  return { kind: "balance-plan", plan: { ...balancePlan, running } as BalancePlan };
}

/** Why a balancing record is invalid; undefined if it is valid. */
export function balanceRecordProblem(record: BalanceRecord): string | undefined {
  if (record.kind === "retired-broker") return rangeProblem([record.brokerId], 2 ** 31 - 1);
  const { plan } = record;
  if (!["balance", "decommission"].includes(plan.goal)) return `goal ${JSON.stringify(plan.goal)} is unknown`;
  if (!["running", "done", "cancelled"].includes(plan.state)) return `state ${JSON.stringify(plan.state)} is unknown`;
  const ids = [plan.planId, ...plan.members, ...plan.leaving, ...plan.balancedBrokers];
  const counts = [plan.throttleBytesPerSecond, plan.movesDone, plan.bytesDone, plan.movesQueued, plan.bytesQueued];
  for (const { id, replicas, added, bytes } of plan.running) {
    ids.push(id.partition, ...replicas, ...added);
    counts.push(bytes);
  }
  return rangeProblem(ids, 2 ** 31 - 1) ?? rangeProblem(counts, Number.MAX_SAFE_INTEGER);
}

function rangeProblem(values: readonly number[], max: number): string | undefined {
  const wrong = values.find((value) => !Number.isInteger(value) || value < 0 || value > max);
  return wrong === undefined ? undefined : `${wrong} is not a whole number from 0 to ${max}`;
}

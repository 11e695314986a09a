// Plans the reassignments that empty a broker. Each replacement keeps its place in the replica
// list.

import type { BrokerHealth, PartitionMove } from "@varve/client";
import type { TopicPartitionDescription } from "./list-partitions.ts";

export interface EvacuationPlan {
  readonly moves: readonly PartitionMove[];
  /** Partitions that already have a replica on every eligible broker. */
  readonly stuck: readonly TopicPartitionDescription[];
}

/**
 * Prefers distinct hosts, then distinct racks, then the broker with the fewest replicas.
 * @param partitions all partitions of the cluster. Those already moving off `from` are skipped.
 * @param isEligible whether a broker may receive replicas.
 */
export function planEvacuation(
  from: number,
  partitions: readonly TopicPartitionDescription[],
  brokers: readonly BrokerHealth[],
  isEligible: (broker: BrokerHealth) => boolean,
): EvacuationPlan {
  const candidates = brokers.filter((broker) => broker.id !== from && isEligible(broker));
  const replicaCounts = new Map(brokers.map(({ id }) => [id, 0]));
  for (const partition of partitions)
    for (const id of replicasOf(partition)) replicaCounts.set(id, (replicaCounts.get(id) ?? 0) + 1);
  const moves: PartitionMove[] = [];
  const stuck: TopicPartitionDescription[] = [];
  for (const partition of partitions) {
    const replicas = replicasOf(partition);
    if (!replicas.includes(from)) continue;
    const others = brokers.filter(({ id }) => id !== from && replicas.includes(id));
    const [destination] = candidates
      .filter((broker) => !others.includes(broker))
      .sort(
        (a, b) =>
          colocationPenalty(a, others) - colocationPenalty(b, others) ||
          replicaCounts.get(a.id)! - replicaCounts.get(b.id)! ||
          a.id - b.id,
      );
    if (destination === undefined) {
      stuck.push(partition);
      continue;
    }
    replicaCounts.set(destination.id, replicaCounts.get(destination.id)! + 1);
    const { topic, partition: number } = partition;
    moves.push({ topic, partition: number, replicas: replicas.map((id) => (id === from ? destination.id : id)) });
  }
  return { moves, stuck };
}

/** The replicas after any reassignment in progress. */
function replicasOf({ replicas, targetReplicas }: TopicPartitionDescription): readonly number[] {
  return targetReplicas.length === 0 ? replicas : targetReplicas;
}

/** One shared host outweighs any number of shared racks. */
function colocationPenalty({ rack, host }: BrokerHealth, others: readonly BrokerHealth[]): number {
  const hosts = host === "" ? 0 : others.filter((other) => other.host === host).length;
  const racks = rack === "" ? 0 : others.filter((other) => other.rack === rack).length;
  return hosts * (others.length + 1) + racks;
}

// Plans `varve partition move --from` in this process, so that it also works with brokers that
// predate `varve cluster decommission`. Each replacement keeps its place in the replica list.

import type { BrokerHealth, PartitionMove } from "@varve/client";
import { type PlacementBroker, planPlacement, runAtOnce } from "@varve/model";
import type { TopicPartitionDescription } from "../../queries/list-partitions.ts";

/** Lists the partition reassignments in progress that take a replica off the broker `from`. */
export function runningEvacuation(
  from: number,
  partitions: readonly TopicPartitionDescription[],
): readonly PartitionMove[] {
  return partitions
    .filter(
      ({ replicas, targetReplicas }) =>
        replicas.includes(from) && targetReplicas.length > 0 && !targetReplicas.includes(from),
    )
    .map(({ topic, partition, targetReplicas }) => ({ topic, partition, replicas: targetReplicas }));
}

/**
 * Plans moves that take every replica off broker `from`. Ignores sizes and disk space.
 * @param partitions all partitions of the cluster. Those already moving off `from` are skipped.
 * @param isEligible whether a broker may receive replicas.
 * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT if a replica has no destination.
 */
export function planEvacuation(
  from: number,
  partitions: readonly TopicPartitionDescription[],
  brokers: readonly BrokerHealth[],
  isEligible: (broker: BrokerHealth) => boolean,
): readonly PartitionMove[] {
  const places = brokers.map((broker): PlacementBroker => {
    const role = broker.id === from ? "leaving" : isEligible(broker) ? "member" : "fixed";
    return { ...broker, role, freeBytes: Number.POSITIVE_INFINITY };
  });
  const known = new Set(brokers.map(({ id }) => id));
  const held = partitions
    .map(({ topic, partition, replicas, targetReplicas }) => ({
      topic,
      partition,
      replicas: targetReplicas.length === 0 ? replicas : targetReplicas,
      bytes: 0,
    }))
    // A broker may have registered since `brokers` was read.
    .filter(({ replicas }) => replicas.every((id) => known.has(id)));
  const options = { scope: "leaving", evensBytes: false, evensLeaders: false, allowsSharedDomains: true } as const;
  const { changes } = runAtOnce(planPlacement(places, held, options));
  return changes.map(({ partition: { topic, partition }, replicas }) => ({ topic, partition, replicas }));
}

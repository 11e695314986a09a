// Picks a leader when the last replica that held all committed records returns from a crash and
// may have lost its unsynced tail. Compare KIP-966, unclean recovery.

import type { BrokerRegistration, LogPosition } from "@varve/api";
import type { BrokerImage, MetadataImage, TopicImage } from "@varve/metadata";
import { type NodeId, type PartitionId, partitionKey } from "@varve/model";

/**
 * A partition whose last complete replica returns from a crash, while another running replica (a rival) may hold
 * more.
 */
export interface Contest {
  readonly id: PartitionId;
  readonly partitionEpoch: number;
  readonly rivals: readonly BrokerImage[];
}

/**
 * Whether the topic had `durability=replicated` at any time since this broker registered, so that the broker may
 * have acked records that it had not synced.
 */
export function wasRelaxed(topic: TopicImage, broker: BrokerImage): boolean {
  return topic.config.durability === "replicated" || broker.epoch <= topic.relaxedUntilEpoch;
}

export function contestsOf(
  image: MetadataImage,
  { brokerId, incarnation, startedClean }: BrokerRegistration,
): readonly Contest[] {
  const before = image.brokers.get(brokerId);
  if (startedClean || before === undefined || before.incarnation === incarnation) return [];
  const contests: Contest[] = [];
  for (const topic of image.topics.values()) {
    if (!wasRelaxed(topic, before)) continue;
    for (const [
      partition,
      { replicas, inSyncReplicas, eligibleReplicas, addingReplicas, partitionEpoch },
    ] of topic.partitions) {
      const complete = [...inSyncReplicas, ...eligibleReplicas];
      if (complete.length !== 1 || complete[0] !== brokerId) continue;
      // A replica that is being added may still show a log that it is about to delete.
      const others = replicas.filter((node) => node !== brokerId && !addingReplicas?.includes(node));
      const rivals = others.flatMap((node) => image.brokers.get(node) ?? []).filter(({ isFenced }) => !isFenced);
      if (rivals.length > 0) contests.push({ id: { topicId: topic.topicId, partition }, partitionEpoch, rivals });
    }
  }
  return contests;
}

/**
 * Summarizes the partitions whose leader must be chosen by comparing logs after a crash. The text changes whenever
 * the log positions collected for them may be stale.
 */
export function fingerprint(contests: readonly Contest[]): string {
  return contests
    .map(
      ({ id, partitionEpoch, rivals }) => `${partitionKey(id)} ${partitionEpoch} ${rivals.map(({ epoch }) => epoch)}`,
    )
    .join();
}

/**
 * Chooses the replica with the most complete log among those that extend the log of a broker returning from a
 * crash (`own`). A diverging log never wins, even with a later epoch: `own` was in the ISR last, so the diverging
 * records were not committed.
 * @param rivals the other replicas' log positions, queried for `own.lastEpoch`.
 */
export function mostComplete(own: LogPosition, rivals: ReadonlyMap<NodeId, LogPosition>): NodeId | undefined {
  const longer = [...rivals].filter(([, { logStart, logEnd, durableEnd, epochEnd }]) => {
    const continues = epochEnd >= own.logEnd || logStart >= own.logEnd;
    // The winner must not revive deleted records, or hold only in memory what `own` has on disk.
    return continues && logEnd > own.logEnd && logStart >= own.logStart && durableEnd >= own.logEnd;
  });
  return longer.sort(([, one], [, other]) => other.lastEpoch - one.lastEpoch || other.logEnd - one.logEnd)[0]?.[0];
}

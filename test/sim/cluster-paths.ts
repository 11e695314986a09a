// Counters for the paths that cluster seeds must take, and how metadata changes reveal some of them.

import type { MetadataImage, PartitionImage } from "@varve/metadata";
import { offsetsTopicName } from "@varve/model";
import { partitionsThatChanged } from "./changed-partitions.ts";

/** What each counter counts. */
export const clusterPaths = {
  "cluster.led-by-another": "leader failover",
  "cluster.led-again": "leader re-elected in a new epoch",
  "cluster.leaderless": "leaderless partition",
  "cluster.led-by-eligible": "leader elected from the ELR",
  "cluster.left-in-sync-set": "ISR shrink",
  "cluster.joined-in-sync-set": "ISR expansion",
  "cluster.throttled-copy": "throttled replica that joined the ISR",
  "cluster.broker-fenced": "broker fenced",
  "cluster.broker-back": "broker unfenced",
  "cluster.broker-demoted": "broker demoted automatically",
  "log: broker readmitted": "broker readmitted",
  "cluster.coordinator-failover": "coordinator failover",
  "log: silent follower removed from ISRs": "silent follower dropped early",
  "log: silent leader deposed": "silent leader deposed early",
  "log: a silent node responds again": "silent node that woke up",
  "metric.varve_follower_fetched_bytes_total": "broker that served reads as a follower",
  "compaction.table": "replica of a user topic compacted",
  "compaction.offsets": "replica of the offsets topic compacted",
  "compaction.tombstone-dropped": "replica that dropped a tombstone",
  "compaction.copied": "follower that copied compacted batches",
  "group.partition-moved": "partition moved to another member",
  "group.static-return": "partition kept by a restarted static member",
  "group.revoked": "revocation",
  "group.lost": "member fenced",
  "group.zombie": "partition reassigned before its owner noticed",
  "group.redelivered": "record redelivered",
  "group.commit-acked": "commit acked",
  "group.commit-rejected": "stale commit rejected",
  "group.add-partition.ok": "partition added to a subscribed topic",
  "group.converged": "groups converged",
} as const;

export type ClusterPath = keyof typeof clusterPaths;

export function* pathsBetween(before: MetadataImage, after: MetadataImage): Iterable<ClusterPath> {
  for (const { topic, partition, previous } of partitionsThatChanged(before, after)) {
    if (previous === undefined) continue;
    for (const path of taken(previous, partition)) {
      yield path;
      if (path === "cluster.led-by-another" && topic.name === offsetsTopicName) yield "cluster.coordinator-failover";
    }
  }
  for (const change of after.brokers.changesSince(before.brokers)) {
    if (change.kind !== "changed") continue;
    const { before: was, after: is } = change;
    if (is.demotion && !was.demotion && is.demotion.cause !== "operator") yield "cluster.broker-demoted";
    if (is.isFenced && !was.isFenced) yield "cluster.broker-fenced";
    if (!is.isFenced && (was.isFenced || is.epoch !== was.epoch)) yield "cluster.broker-back";
  }
}

function* taken(before: PartitionImage, after: PartitionImage): Iterable<ClusterPath> {
  const hasJoined = (nodeId: number) =>
    after.inSyncReplicas.includes(nodeId) && !before.inSyncReplicas.includes(nodeId);
  if (before.throttleBytesPerSecond !== undefined && before.addingReplicas?.some(hasJoined))
    yield "cluster.throttled-copy";
  if (after.leader === undefined && before.leader !== undefined) yield "cluster.leaderless";
  if (after.leader !== undefined && after.leaderEpoch > before.leaderEpoch) {
    yield after.leader === before.leader ? "cluster.led-again" : "cluster.led-by-another";
    if (before.eligibleReplicas.includes(after.leader)) yield "cluster.led-by-eligible";
  }
  if (before.inSyncReplicas.some((nodeId) => !after.inSyncReplicas.includes(nodeId))) yield "cluster.left-in-sync-set";
  if (after.inSyncReplicas.some((nodeId) => !before.inSyncReplicas.includes(nodeId)))
    yield "cluster.joined-in-sync-set";
}

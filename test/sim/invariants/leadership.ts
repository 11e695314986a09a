// P1: the leader is in the ISR. P2: each partition has at most one leader per epoch, and epochs
// never decrease. P10: the ISR and ELR are well-formed.

import { effectiveMinInSync, type MetadataImage } from "@varve/metadata";
import { type PartitionId, partitionKey } from "@varve/model";
import { type ChangedPartition, partitionsThatChanged } from "../changed-partitions.ts";
import type { ReplicaChange } from "./replicas.ts";
import { failInvariant } from "./table.ts";

export class LeadershipInvariants {
  /** The leading node and incarnation, by partition and epoch. */
  readonly #leaders = new Map<string, string>();

  /** Checks P1 and P10 on a committed metadata change. */
  committed(before: MetadataImage, after: MetadataImage): void {
    for (const changed of partitionsThatChanged(before, after)) checkSets(after, changed);
    for (const [, { id, isFenced }] of after.brokers)
      if (isFenced && before.brokers.get(id)?.isFenced !== true) checkFenced(after, id);
  }

  /** Checks P2 on a broker's local change. */
  changed({ id, nodeId, incarnation, before, after }: ReplicaChange): void {
    const isKnown = before !== undefined && before.role !== "idle" && after.role !== "idle";
    if (isKnown && after.leaderEpoch < before.leaderEpoch) {
      failInvariant(
        "P2",
        `${partitionKey(id)} on node ${nodeId}: epoch ${after.leaderEpoch} follows ${before.leaderEpoch}`,
      );
    }
    if (after.role !== "leader" || (before?.role === "leader" && before.leaderEpoch === after.leaderEpoch)) return;
    const key = `${partitionKey(id)} ${after.leaderEpoch}`;
    const claimant = `node ${nodeId} (${incarnation})`;
    const leader = this.#leaders.get(key) ?? claimant;
    if (leader !== claimant)
      failInvariant("P2", `${partitionKey(id)}: ${leader} and ${claimant} lead in epoch ${after.leaderEpoch}`);
    this.#leaders.set(key, claimant);
  }
}

function checkSets(image: MetadataImage, { id, topic, partition }: ChangedPartition): void {
  const { replicas, inSyncReplicas, eligibleReplicas, leader } = partition;
  const where = whereIs(id, topic.name);
  if (leader !== undefined && !inSyncReplicas.includes(leader))
    failInvariant("P1", `${where}: ${leader} leads, ${inSyncReplicas} are in sync`);
  const nonReplica = [...inSyncReplicas, ...eligibleReplicas].find((nodeId) => !replicas.includes(nodeId));
  if (nonReplica !== undefined) failInvariant("P10", `${where}: ${nonReplica} is none of its replicas ${replicas}`);
  const twice = inSyncReplicas.find((nodeId) => eligibleReplicas.includes(nodeId));
  if (twice !== undefined) failInvariant("P10", `${where}: ${twice} is in sync and eligible`);
  const enough = effectiveMinInSync(topic.config["min.insync.replicas"], partition);
  if (eligibleReplicas.length > 0 && inSyncReplicas.length >= enough) {
    failInvariant(
      "P10",
      `${where}: ${eligibleReplicas} are eligible although ${inSyncReplicas} are in sync, and ${enough} are enough`,
    );
  }
  const fenced = inSyncReplicas.find((nodeId) => image.brokers.get(nodeId)?.isFenced !== false);
  if (fenced !== undefined)
    failInvariant("P10", `${where}: broker ${fenced} is fenced, or not registered, and in sync`);
}

/** A fenced broker must be out of every ISR, including those of unchanged partitions. */
function checkFenced(image: MetadataImage, nodeId: number): void {
  for (const [topicId, { name, partitions }] of image.topics) {
    for (const [partition, { inSyncReplicas }] of partitions) {
      if (inSyncReplicas.includes(nodeId))
        failInvariant("P10", `${whereIs({ topicId, partition }, name)}: broker ${nodeId} is fenced and in sync`);
    }
  }
}

function whereIs(id: PartitionId, topicName: string): string {
  return `${topicName}-${id.partition} (${partitionKey(id)})`;
}

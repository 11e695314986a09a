// Tracks crashes and lost disks to decide which partitions are still within their durability
// guarantee. workload/checker/loss-conditions.ts applies the same rule to histories.

import { effectiveMinInSync, type MetadataImage, type PartitionImage, type TopicImage } from "@varve/metadata";
import type { NodeId, TopicId } from "@varve/model";

export class LossTracker {
  readonly #disksLost = new Set<NodeId>();
  readonly #powerCuts = new Set<NodeId>();
  /** Crashes of any kind: a restarted process cannot tell whether power was lost. */
  readonly #deaths = new Set<NodeId>();
  /** Topics that have ever had durability=replicated. */
  readonly #relaxed = new Set<TopicId>();

  recordCrash(nodeId: NodeId, death: "process" | "power"): void {
    this.#deaths.add(nodeId);
    if (death === "power") this.#powerCuts.add(nodeId);
  }

  recordDiskLost(nodeId: NodeId): void {
    this.#disksLost.add(nodeId);
  }

  /** Whether every partition would keep a complete replica if this node lost its disk. */
  mayLoseDisk(nodeId: NodeId, image: MetadataImage | undefined): boolean {
    for (const topic of image?.topics.values() ?? []) {
      const lossy = new Set([...this.#disksLost, ...(this.isSynced(topic) ? [] : this.#deaths), nodeId]);
      for (const partition of topic.partitions.values()) if (lossy.size >= holdersOf(topic, partition)) return false;
    }
    return image !== undefined;
  }

  /** Call with every committed version of a topic. */
  recordTopic({ topicId, config }: TopicImage): void {
    if (config.durability === "replicated") this.#relaxed.add(topicId);
  }

  /** Whether the topic has always had durability=fsync. */
  isSynced({ topicId, config }: TopicImage): boolean {
    return config.durability === "fsync" && !this.#relaxed.has(topicId);
  }

  /** Whether all committed records must still exist. Once false, it stays false. */
  isGuaranteed(topic: TopicImage, partition: PartitionImage): boolean {
    if (topic.config["unclean.leader.election.enable"]) return false;
    const holders = holdersOf(topic, partition);
    if (this.#disksLost.size >= holders) return false;
    if (this.isSynced(topic)) return true;
    return (partition.replicas.length === 1 ? this.#powerCuts : this.#deaths).size < holders;
  }
}

/** The minimum number of replicas that hold each committed record. */
function holdersOf({ config }: TopicImage, partition: PartitionImage): number {
  return effectiveMinInSync(config["min.insync.replicas"], partition);
}

// Pure rules for what stopping one node would cost: partitions below min ISR, and the quorum's
// majority. A partition or quorum without a spare member is held to what it can reach, which is
// all of its other members; otherwise no node of a small cluster would ever be safe to stop.

import { effectiveMinInSync, type MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";

export interface OtherNodes {
  /** Nodes that keep serving after this one stops. */
  readonly available: ReadonlySet<NodeId>;
  /** The nodes expected to be available soon: those that are now, plus those that are starting or may restart. */
  readonly expected: ReadonlySet<NodeId>;
}

export interface ReplicaRisk {
  /** The number of local partitions that would have too few in-sync replicas if this node stopped. */
  readonly count: number;
  /** For the partitions that this node's stop would endanger, the brokers that are out of the ISR or unavailable. */
  readonly missing: readonly NodeId[];
  /**
   * The number of partitions that this node's stop would endanger and for which waiting helps: this node is in
   * their ISR, and the nodes expected back would give them enough in-sync replicas.
   */
  readonly curableCount: number;
  /** The first of the partitions counted by `curableCount`, as `<topic>-<partition>`. */
  readonly firstCurable: string | undefined;
  /** The number of local partitions that fall below min ISR whenever any replica stops. */
  readonly withoutSpareCount: number;
}

export interface QuorumRisk {
  readonly voterCount: number;
  /** The voters that the quorum would lack if this node stopped; empty if stopping is safe. */
  readonly missing: readonly NodeId[];
  /** Whether the nodes that are starting or may restart soon would make it safe for the quorum to lose this node. */
  readonly isCurable: boolean;
  /** Whether the quorum can have a majority, counting this node and those that are expected back. */
  readonly canElect: boolean;
  /** Whether the quorum loses its majority whenever this node stops. */
  readonly hasNoSpare: boolean;
}

/**
 * Finds the local partitions that would fall below min ISR if this node stopped. It makes one pass over the
 * metadata, without allocating per partition.
 */
export function replicaRisk(image: MetadataImage, nodeId: NodeId, { available, expected }: OtherNodes): ReplicaRisk {
  const missing = new Set<NodeId>();
  let [count, curableCount, withoutSpareCount] = [0, 0, 0];
  let firstCurable: string | undefined;
  for (const topic of image.topics.values()) {
    // No follower can rejoin until the restore ends, and its source is still in the bucket.
    if (topic.config["remote.storage.restore"]) continue;
    let partition = -1;
    for (const state of topic.partitions.values()) {
      partition += 1;
      const { replicas, inSyncReplicas, addingReplicas } = state;
      if (!replicas.includes(nodeId)) continue;
      const isInSync = inSyncReplicas.includes(nodeId);
      const isAdding = addingReplicas?.includes(nodeId) === true;
      if (isAdding && !isInSync) continue;
      const minInSync = effectiveMinInSync(topic.config["min.insync.replicas"], state);
      const others = replicas.length - (addingReplicas?.length ?? 0) - (isAdding ? 0 : 1);
      const needed = Math.min(minInSync, others);
      if (needed < minInSync) withoutSpareCount += 1;
      let remaining = 0;
      for (const node of inSyncReplicas) if (available.has(node)) remaining += 1;
      if (remaining >= needed) continue;
      count += 1;
      let potential = remaining;
      for (const node of replicas) {
        const isMember = inSyncReplicas.includes(node);
        // A move may be throttled, so its new replicas are not worth waiting for.
        if (node === nodeId || (isMember ? available.has(node) : addingReplicas?.includes(node))) continue;
        missing.add(node);
        if (expected.has(node)) potential += 1;
      }
      if (!isInSync || potential < needed) continue;
      curableCount += 1;
      firstCurable ??= `${topic.name}-${partition}`;
    }
  }
  return { count, missing: [...missing].sort((a, b) => a - b), curableCount, firstCurable, withoutSpareCount };
}

/**
 * Works out whether the controllers keep their majority if this node stops. A node that is no voter needs the
 * majority too, to hand over its leaderships and leave the ISRs.
 */
export function quorumRisk(image: MetadataImage, nodeId: NodeId, { available, expected }: OtherNodes): QuorumRisk {
  const voterCount = image.controllers.length;
  const others = image.controllers.map((voter) => voter.nodeId).filter((id) => id !== nodeId);
  const majority = Math.floor(voterCount / 2) + 1;
  const needed = Math.min(majority, others.length);
  const away = others.filter((id) => !available.has(id));
  const isSafe = others.length - away.length >= needed;
  const potential = others.filter((id) => expected.has(id)).length;
  return {
    voterCount,
    missing: isSafe ? [] : away,
    isCurable: !isSafe && potential >= needed,
    canElect: potential + voterCount - others.length >= majority,
    hasNoSpare: voterCount > 0 && needed < majority,
  };
}

/** The other brokers that hold a replica of a local partition. */
export function replicaPeers(image: MetadataImage, nodeId: NodeId): ReadonlySet<NodeId> {
  const peers = new Set<NodeId>();
  for (const topic of image.topics.values()) {
    for (const { replicas } of topic.partitions.values())
      if (replicas.includes(nodeId)) for (const node of replicas) peers.add(node);
  }
  peers.delete(nodeId);
  return peers;
}

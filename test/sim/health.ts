// Checks recovery after the faults (L1, L3): all servers are up with current metadata, every
// partition has a leader and a full ISR, and replicas are byte-identical once writes stop.

import { type PartitionImage, SortedMap, type TopicImage } from "@varve/metadata";
import { type PartitionId, partitionKey } from "@varve/model";
import type { PartitionView } from "@varve/server";
import type { ClusterObserver } from "./cluster-observer.ts";
import { StoredBatches } from "./invariants/stored-batches.ts";
import type { SupervisedServer } from "./supervised-server.ts";

type PartitionPredicate = (id: PartitionId) => boolean;

/**
 * Describes the first problem; undefined if the cluster is healthy.
 * @param isLeftOut partitions to skip.
 */
export function whyUnhealthy(
  observer: ClusterObserver,
  isCorrupt: PartitionPredicate,
  isLeftOut: PartitionPredicate = () => false,
): string | undefined {
  const down = observer.servers.find(({ view }) => view === undefined);
  if (down !== undefined) return `${down.name} is not up`;
  const { committed, activeController } = observer;
  if (committed === undefined || activeController === undefined) return "no controller is active";
  for (const { name, view } of observer.servers) {
    for (const [part, metadata] of [
      ["controller", view?.controller],
      ["broker", view?.broker?.metadata],
    ] as const) {
      if (metadata !== undefined && metadata.index < committed.index)
        return `the ${part} of ${name} is at index ${metadata.index} of ${committed.index}`;
    }
  }
  let isAnyLeftOut = false;
  for (const topic of committed.image.topics.values()) {
    for (const [partition, image] of topic.partitions) {
      const id = { topicId: topic.topicId, partition };
      isAnyLeftOut ||= isLeftOut(id);
      if (isLeftOut(id)) continue;
      const missing = whyPartitionUnhealthy(observer, id, image, isCorrupt(id));
      if (missing !== undefined) return `${topic.name}-${partition}: ${missing}`;
    }
  }
  const plan = committed.image.balancePlan;
  if (plan?.state === "running") return `the ${plan.goal} is still running: ${JSON.stringify(plan)}`;
  return isAnyLeftOut ? undefined : whyStillCatchingUp(observer);
}

/** Readiness must not wait for anything else, not even for a log that cannot be copied. */
function whyStillCatchingUp({ servers }: ClusterObserver): string | undefined {
  for (const { name, probes } of servers) {
    const check = probes?.readiness().find(({ isCatchUp, problem }) => isCatchUp === true && problem !== undefined);
    if (check !== undefined) return `${name} is not ready: ${check.problem}`;
  }
  return undefined;
}

function whyPartitionUnhealthy(
  observer: ClusterObserver,
  id: PartitionId,
  image: PartitionImage,
  isCorrupt: boolean,
): string | undefined {
  const { leader, leaderEpoch, replicas, inSyncReplicas, eligibleReplicas, targetReplicas } = image;
  if (leader === undefined) return `no leader among ${replicas}; eligible are ${eligibleReplicas.join() || "none"}`;
  for (const nodeId of replicas) {
    const replica = replicaOf(observer.server(nodeId), id);
    const role = nodeId === leader ? "leader" : "follower";
    if (replica === undefined) return `node ${nodeId} has no replica`;
    if (replica.role !== role || replica.leaderEpoch !== leaderEpoch)
      return `node ${nodeId} is ${replica.role} in epoch ${replica.leaderEpoch} instead of ${role} in ${leaderEpoch}`;
  }
  // A follower cannot copy what its leader cannot read.
  if (isCorrupt) return undefined;
  if (targetReplicas.length > 0) return `still being reassigned to ${targetReplicas}`;
  const late = replicas.find((nodeId) => !inSyncReplicas.includes(nodeId));
  return late === undefined ? undefined : `node ${late} is not in sync`;
}

/** Describes the first replica that differs from its leader. Call after writes have stopped. */
export function differenceBetweenReplicas(
  observer: ClusterObserver,
  isCorrupt: PartitionPredicate,
  compactedEnd: (id: PartitionId) => number = () => 0,
): string | undefined {
  const topics = observer.committed?.image.topics ?? SortedMap.empty<string, TopicImage>();
  for (const { topicId, name, partitions } of topics.values()) {
    for (const [partition, { leader, replicas }] of partitions) {
      const id = { topicId, partition };
      if (leader === undefined || isCorrupt(id)) continue;
      for (const nodeId of replicas) {
        const difference = differenceOf(observer.server(leader), observer.server(nodeId), id, compactedEnd(id));
        if (difference !== undefined)
          return `${name}-${partition} on node ${nodeId} differs from leader ${leader}: ${difference}`;
      }
    }
  }
  return undefined;
}

function differenceOf(
  leading: SupervisedServer | undefined,
  following: SupervisedServer | undefined,
  id: PartitionId,
  compactedEnd: number,
): string | undefined {
  const leader = replicaOf(leading, id);
  const follower = replicaOf(following, id);
  if (leading === undefined || following === undefined || leader === undefined || follower === undefined)
    return "a replica is missing";
  const { logEnd } = leader.log;
  if (follower.log.logEnd !== logEnd) return `it ends at ${follower.log.logEnd}, its leader's at ${logEnd}`;
  if (leader.highWatermark !== logEnd)
    return `the high watermark is ${leader.highWatermark}, and the log ends at ${logEnd}`;
  // The leader is compared with itself only for the high watermark check above.
  if (leading === following) return undefined;
  if (follower.highWatermark !== logEnd) return `it knows the high watermark ${follower.highWatermark} of ${logEnd}`;
  // Replicas apply retention independently, so compare from the higher log start. Compacted ranges
  // are compared record by record in invariants/compaction.ts.
  const start = Math.max(leader.log.logStart, follower.log.logStart, compactedEnd);
  const [some, others] = [leading, following].map(({ node }) => new StoredBatches(node.disk, partitionKey(id))) as [
    StoredBatches,
    StoredBatches,
  ];
  for (let end = start; end < logEnd;) {
    const [one, other] = [nextFrom(some, end, logEnd), nextFrom(others, end, logEnd)];
    if (one === undefined || other === undefined) return `nothing is stored at ${end}`;
    if (Buffer.compare(one.bytes, other.bytes) !== 0) return `the batches at ${end} differ`;
    end = one.nextOffset;
  }
  return undefined;
}

/** The batch that holds `offset`. */
function nextFrom(
  stored: StoredBatches,
  offset: number,
  end: number,
): { readonly bytes: Uint8Array; readonly nextOffset: number } | undefined {
  for (let batch = stored.next(end); batch !== undefined; batch = stored.next(end)) {
    if (batch.lastOffset >= offset) return { bytes: stored.bytesOf(batch), nextOffset: batch.lastOffset + 1 };
  }
  return undefined;
}

function replicaOf(server: SupervisedServer | undefined, id: PartitionId): PartitionView | undefined {
  for (const replica of server?.view?.broker?.partitions() ?? []) {
    if (replica.id.topicId === id.topicId && replica.id.partition === id.partition) return replica;
  }
  return undefined;
}

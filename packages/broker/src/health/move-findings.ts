// Reports reassignments that will fill a disk, or that wait for a replica's verification.

import type { HealthFinding, LogSizes } from "@varve/api";
import { awaitsVerification } from "@varve/metadata";
import type { NodeId, PartitionId } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { gather, sourceMsMax } from "../health-sources.ts";
import { logSizes } from "../local-logs/log-sizes.ts";
import { PartitionList } from "./partition-list.ts";

interface Copy {
  readonly id: PartitionId;
  readonly topicName: string;
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * Reports reassignments that will fill a disk, or that wait for a replica's verification. These findings concern
 * the whole cluster, so only the broker that was asked for health reports them.
 */
export async function moveFindings(context: BrokerContext, signal: AbortSignal): Promise<readonly HealthFinding[]> {
  const { clock, metadata, nodeId } = context;
  const { topics } = metadata.image;
  const slicer = new TimeSlicer(clock);
  const copies: Copy[] = [];
  const unverified = new PartitionList();
  for (const { topicId, name: topicName, config, partitions } of topics.values()) {
    for (const [partition, state] of partitions) {
      const { leader: from, addingReplicas = [], targetReplicas, inSyncReplicas } = state;
      if (awaitsVerification(config["min.insync.replicas"], state)) unverified.add(topicName, partition);
      for (const to of addingReplicas)
        if (from !== undefined && targetReplicas.includes(to) && !inSyncReplicas.includes(to))
          copies.push({ id: { topicId, partition }, topicName, from, to });
    }
    if (slicer.shouldYield) await slicer.yieldNow();
  }
  const targets = [...Map.groupBy(copies, ({ to }) => to)];
  const findings = await gather(clock, sourceMsMax, signal, targets, ([to, incoming], within) =>
    overfilled(context, to, incoming, within),
  );
  if (unverified.count === 0) return findings;
  const verifying: HealthFinding = {
    kind: "move-verifying",
    severity: "warning",
    what: `the old replicas of ${unverified.text} are kept until one that stays has verified its log`,
    next: "the move ends by itself, unless a corrupt range awaits repair; health then lists that log, and what to do",
    brokerId: nodeId,
    resources: unverified.resources,
  };
  return [...findings, verifying];
}

/**
 * Warns if broker `to` has more bytes left to copy than its disk can spare, by the same limit as the balancer's
 * planner.
 */
async function overfilled(
  context: BrokerContext,
  to: NodeId,
  incoming: readonly Copy[],
  signal: AbortSignal,
): Promise<readonly HealthFinding[]> {
  const sizesOn = async (id: NodeId, copies: readonly Copy[]): Promise<LogSizes> => {
    const ids = copies.map((copy) => copy.id);
    return id === context.nodeId ? logSizes(context, ids) : context.peers.node(id).logSizes(ids, signal);
  };
  const sources = [...Map.groupBy(incoming, ({ from }) => from)].map(([from, copies]) => sizesOn(from, copies));
  const [target, ...leaders] = await Promise.all([sizesOn(to, incoming), ...sources]);
  const total = (sizes: readonly number[]) => sizes.reduce((sum, size) => sum + size, 0);
  const remainingBytes = total(leaders.flatMap(({ sizes }) => sizes)) - total(target.sizes);
  if (remainingBytes <= target.spareBytes) return [];
  const list = new PartitionList();
  for (const { topicName, id } of incoming) list.add(topicName, id.partition);
  return [
    {
      kind: "move-fills-disk",
      severity: "warning",
      what: `broker ${to} has yet to copy ${remainingBytes} bytes of ${list.text}, but can spare only ${target.spareBytes}; below disk.free.bytes it rejects producers`,
      next: "free space there, or end the move with `varve partition move TOPIC PARTITION --cancel`",
      brokerId: context.nodeId,
      resources: list.resources,
    },
  ];
}

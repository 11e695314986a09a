// Reports cluster health by scanning the metadata image, probing the controllers and asking the brokers.

import type { AffectedPartitions, ClusterHealth, HealthFinding } from "@varve/api";
import { brokerAddress, effectiveMinInSync, type PartitionImage, type TopicImage } from "@varve/metadata";
import {
  ClusterError,
  type Failure,
  internalTopicNames,
  type ListenerId,
  type NodeId,
  type PartitionId,
} from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { gather, mostSevere } from "../health-sources.ts";
import { aliasFindings } from "./alias-findings.ts";
import { balanceFindings } from "./balance-findings.ts";
import { moveFindings } from "./move-findings.ts";
import { nodeFindings } from "./node-findings.ts";
import { placementFindings } from "./placement-findings.ts";

/** The most partitions that the health report lists in each category. The rest are only counted. */
export const namedPartitionsMax = 100;
/**
 * How long a health request waits for each broker's findings. A broker that takes longer is reported as
 * unresponsive.
 */
export const findingsWaitMsMax = 1_000;

export async function describeHealth(
  context: BrokerContext,
  listener: ListenerId,
  signal: AbortSignal,
): Promise<ClusterHealth> {
  const { clock, link, metadata, nodeId, view } = context;
  const { clusterId, featureLevel, brokers, topicIds, topics, partitionCount } = metadata.image;
  if (clusterId === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", "cluster metadata has not loaded yet");
  const leaderless = new Affected();
  const underReplicated = new Affected();
  const belowMinInSync = new Affected();
  const slicer = new TimeSlicer(clock);
  const all = Array.from(topicIds.values(), (topicId) => topics.get(topicId)!);
  const isInternal = ({ name }: TopicImage) => internalTopicNames.includes(name);
  // Only the first partitions are named, and an operator looks for the users' topics.
  for (const topic of [...all.filter((one) => !isInternal(one)), ...all.filter(isInternal)]) {
    for (const [partition, state] of topic.partitions) {
      const { leader, inSyncReplicas, replicas, addingReplicas } = state;
      if (leader === undefined) leaderless.add(topic, partition);
      // Its followers cannot catch up yet, and a finding names the restore.
      if (topic.config["remote.storage.restore"]) continue;
      // A replica that a move is still copying takes nothing from the partition's redundancy.
      if (replicas.some((id) => !inSyncReplicas.includes(id) && !addingReplicas?.includes(id)))
        underReplicated.add(topic, partition);
      if (isBelowMinInSync(topic, state)) belowMinInSync.add(topic, partition);
    }
    if (slicer.shouldYield) await slicer.yieldNow();
  }
  const responsive = new Set<NodeId>();
  const [{ controllers, activeId }, findings] = await Promise.all([
    link.probeQuorum(signal),
    clusterFindings(context, responsive, signal),
  ]);
  // The view may have changed while this broker waited for the others.
  const staleFindings = Array.from(view.findings(), (finding) => ({ ...finding, brokerId: nodeId }));
  const isCutOff = view.staleness?.kind === "behind" || view.staleness?.kind === "cut-off";
  return {
    clusterId,
    featureLevel,
    // A controller's probe waits for its disk, which the findings of its node's broker do not.
    controllers: controllers.map(({ id, isUp }) => ({ id, isUp: isUp || responsive.has(id) })),
    controllerId: activeId,
    brokers: [...brokers.values()].map((broker) => {
      const { id, epoch, rack, host, isFenced, isDraining, demotion } = broker;
      const kafkaAddresses = (broker.listeners ?? [])
        .filter(({ protocol }) => protocol === "kafka")
        .map(({ address }) => address);
      return {
        id,
        address: brokerAddress(broker, listener) ?? broker.addresses[0]!,
        ...(kafkaAddresses.length > 0 && { kafkaAddresses }),
        epoch,
        rack,
        host,
        isFenced,
        isDraining,
        ...(demotion && { demotedFor: demotion.cause }),
      };
    }),
    partitionCount,
    leaderless,
    underReplicated,
    belowMinInSync,
    findings: mostSevere([
      ...staleFindings,
      ...findings.filter(({ kind, brokerId }) => kind !== "stale-view" || brokerId !== nodeId),
    ]),
    view: { brokerId: nodeId, ageMs: view.ageMs, isStale: view.staleness !== undefined, isCutOff },
  };
}

/** @param responsive gets the brokers that have sent their findings. */
async function clusterFindings(
  context: BrokerContext,
  responsive: Set<NodeId>,
  signal: AbortSignal,
): Promise<readonly HealthFinding[]> {
  const { clock, health, metadata, nodeId, peers } = context;
  const live = [...metadata.image.brokers.values()].filter(({ id, isFenced }) => id === nodeId || !isFenced);
  const found = await Promise.all([
    nodeFindings(context, findingsWaitMsMax, signal),
    context.remoteHealth.findings(signal),
    gather(
      clock,
      findingsWaitMsMax,
      signal,
      live,
      async ({ id }, within) => {
        const own = await (id === nodeId ? health.findings(within) : peers.node(id).healthFindings(within));
        responsive.add(id);
        return own;
      },
      ({ id }, failure) => unresponsiveFindings(context, id, failure),
    ),
    gather(
      clock,
      findingsWaitMsMax,
      signal,
      [balanceFindings, placementFindings, moveFindings, aliasFindings],
      (source, within) => source(context, within),
    ),
  ]);
  const distinct = Map.groupBy(found.flat(), subjectOf);
  return mostSevere(Array.from(distinct.values(), ([first]) => first!));
}

/**
 * Returns the key by which duplicate health findings are merged. Duplicates arise because every node finds the
 * same cluster-wide problems, and because both the controller and a broker report that broker's disk.
 */
function subjectOf(finding: HealthFinding): unknown {
  if (["node-disk", "node-link", "broker-waiting", "memory-budget"].includes(finding.kind))
    return `${finding.kind} ${finding.brokerId}`;
  return ["shared-name", "limit", "largest-holders"].includes(finding.kind) ? finding.what : finding;
}

/**
 * Reports a broker that did not send its health findings in time. This is only a warning, since a busy broker can
 * miss the deadline too.
 */
function unresponsiveFindings(
  { nodeId, view }: BrokerContext,
  brokerId: NodeId,
  { message }: Failure,
): readonly HealthFinding[] {
  // A broker with a stale view cannot tell who is at fault.
  if (view.staleness !== undefined) return [];
  const what = `broker ${brokerId} did not respond to broker ${nodeId}, so its own findings are missing: ${message}`;
  const next = `check the log and the load of broker ${brokerId}, and that other nodes reach its cluster listener`;
  return [{ kind: "broker-unresponsive", severity: "warning", what, next, brokerId, resources: [] }];
}

function isBelowMinInSync({ config }: TopicImage, partition: PartitionImage): boolean {
  return partition.inSyncReplicas.length < effectiveMinInSync(config["min.insync.replicas"], partition);
}

class Affected implements AffectedPartitions {
  count = 0;
  readonly first: { readonly topicName: string; readonly id: PartitionId }[] = [];

  add({ name, topicId }: TopicImage, partition: number): void {
    this.count += 1;
    if (this.first.length < namedPartitionsMax) this.first.push({ topicName: name, id: { topicId, partition } });
  }
}

// Reports partitions whose replicas give less protection than their topic and the cluster suggest.

import type { HealthFinding } from "@varve/api";
import { type BrokerImage, effectiveMinInSync, type TopicImage } from "@varve/metadata";
import { TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { PartitionList } from "./partition-list.ts";

type Domain = "rack" | "host";

/**
 * Reports partitions whose replicas are placed so that they give less protection than expected. These findings
 * concern the whole cluster, so only the broker that was asked for health reports them.
 */
export async function placementFindings({ clock, metadata, nodeId }: BrokerContext): Promise<readonly HealthFinding[]> {
  const { brokers, topics } = metadata.image;
  const all = [...brokers.values()];
  const slicer = new TimeSlicer(clock);
  const tooFew = new PartitionList();
  const waiting = new PartitionList();
  const domains = (["rack", "host"] as const)
    .map((domain) => ({ domain, sizes: domainSizes(all, domain), dependent: new PartitionList() }))
    .filter(({ sizes }) => sizes.length > 1 && sizes.length < all.length);
  for (const topic of topics.values()) {
    const intended = intendedMinInSync(topic);
    for (const [partition, { replicas: current, targetReplicas, addingReplicas = [] }] of topic.partitions) {
      const replicas = targetReplicas.length === 0 ? current : targetReplicas;
      if (replicas.length < intended) tooFew.add(topic.name, partition);
      const isGrowing = replicas.length > current.length - addingReplicas.length;
      if (isGrowing && addingReplicas.some((id) => replicas.includes(id) && brokers.get(id)?.isFenced))
        waiting.add(topic.name, partition);
      const spare = replicas.length - effectiveMinInSync(topic.config["min.insync.replicas"], { replicas });
      for (const { domain, sizes, dependent } of domains) {
        // A partition that no placement could protect is not worth a warning.
        if (sizes.reduce((sum, size) => sum + Math.min(size, spare), 0) < replicas.length) continue;
        const holders = replicas.map((id) => brokers.get(id)!);
        if (domainSizes(holders, domain).some((size) => size > spare)) dependent.add(topic.name, partition);
      }
    }
    if (slicer.shouldYield) await slicer.yieldNow();
  }
  const warning = (kind: string, { count, resources }: PartitionList, what: string, next: string): HealthFinding[] =>
    count === 0 ? [] : [{ kind, severity: "warning", what, next, brokerId: nodeId, resources }];
  return [
    ...warning(
      "replicas-below-min-isr",
      tooFew,
      `min.insync.replicas exceeds the replicas of ${tooFew.text}, so acks=all writes are stored on fewer brokers than it says`,
      "add replicas with `varve partition move`, or lower min.insync.replicas with `varve topic alter`",
    ),
    ...warning(
      "replicas-missing",
      waiting,
      `replicas of ${waiting.text} wait for a broker that is down, so records are stored on fewer brokers meanwhile`,
      "start the broker, and it copies them by itself; or choose others with `varve partition move`",
    ),
    ...domains.flatMap(({ domain, dependent }) =>
      warning(
        `single-${domain}-dependency`,
        dependent,
        `writes to ${dependent.text} stop if one ${domain} fails, since it holds too many of the replicas`,
        `\`varve cluster balance\` shows a plan that spreads them over the ${domain}s`,
      ),
    ),
  ];
}

/**
 * The `min.insync.replicas` that a topic is meant to have. A value inherited from the cluster counts only as far
 * as one of the topic's partitions has the replicas for it.
 */
function intendedMinInSync({ config, configTexts, partitions }: TopicImage): number {
  const configured = config["min.insync.replicas"];
  if (configTexts.has("min.insync.replicas")) return configured;
  let intended = 0;
  for (const state of partitions.values()) intended = Math.max(intended, effectiveMinInSync(configured, state));
  return intended;
}

/** The number of brokers in each rack or host. A broker that names none counts as its own. */
function domainSizes(brokers: readonly BrokerImage[], domain: Domain): readonly number[] {
  return [...Map.groupBy(brokers, (broker) => broker[domain] || broker.id).values()].map(({ length }) => length);
}

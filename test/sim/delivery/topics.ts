// The topics of a delivery seed.

import type { TopicSpec } from "@varve/client";
import type { DeliveryPlan } from "./plan.ts";

/**
 * Written in transactions, and compacted. Every key is unique, so compaction removes only aborted
 * records and markers.
 */
export const ledgerTopic = "ledger";
/** The pipeline's copy of the ledger. */
export const copyTopic = "copy";
export const jobsTopic = "jobs";
/** Gets jobs that are forwarded with all their headers. */
export const downstreamTopic = "downstream";
/** Written by schedules. */
export const ticksTopic = "ticks";
/** Its jobs have priorities and expiries. */
export const rulesTopic = "rules";
/** That of a queue object. */
export const flowsTopic = "flows";
/** Gets the jobs with ids. */
export const idTopic = "named";
/** Shared by all queues. */
export const deadLetterTopic = "dead";
export const partitionCount = 2;
export const retentionMs = 2_000;

const retentionConfigs = {
  none: {},
  age: { "segment.ms": 1_000, "retention.ms": retentionMs },
  strict: { "segment.ms": 1_000, "retention.ms": retentionMs, "retention.strict": true },
  bytes: { "segment.ms": 1_000, "retention.bytes": 500 },
} as const;

export function topicSpecs({ segmentMs, retention, jobDurability, hasRedrives }: DeliveryPlan): readonly TopicSpec[] {
  const config = { "min.insync.replicas": 2, "segment.ms": segmentMs };
  const compacted = { ...config, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01 };
  return [
    { name: ledgerTopic, partitions: partitionCount, config: compacted },
    { name: copyTopic, partitions: partitionCount, config },
    {
      name: jobsTopic,
      partitions: partitionCount,
      config: { ...config, ...retentionConfigs[retention], durability: jobDurability },
    },
    ...(hasRedrives ? [{ name: downstreamTopic, partitions: 1, config }] : []),
    { name: ticksTopic, partitions: 1, config },
    { name: rulesTopic, partitions: partitionCount, config },
    { name: flowsTopic, partitions: 1, config },
    { name: idTopic, partitions: partitionCount, config },
    { name: deadLetterTopic, partitions: 1, config },
  ].map((spec) => ({ ...spec, replicationFactor: 3 }));
}

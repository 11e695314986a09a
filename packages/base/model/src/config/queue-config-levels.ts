// The feature level that each queue setting needs. An older node rejects a newer key, also as one to unset.

import { requireFeature } from "../feature-gates.ts";
import { featureLevels } from "../feature-levels.ts";
import { usesLists } from "../job-filter.ts";
import { parseQueueConfig, type QueueConfigKey } from "./queue-config.ts";

const levels: Readonly<Record<QueueConfigKey, number>> = {
  "share.auto.offset.reset": featureLevels.base,
  "share.isolation.level": featureLevels.base,
  "share.record.lock.duration.ms": featureLevels.base,
  "share.delivery.count.limit": featureLevels.base,
  "share.partition.max.record.locks": featureLevels.base,
  "share.retry.backoff.ms": featureLevels.base,
  "share.retry.backoff.max.ms": featureLevels.base,
  "share.order": featureLevels.base,
  "errors.deadletterqueue.topic.name": featureLevels.base,
  "share.lock.expiry": featureLevels.jobs,
  "share.expired.dead.letter": featureLevels.jobs,
  "share.paused": featureLevels.jobs,
  "share.rate.limit.jobs": featureLevels.jobs,
  "share.rate.limit.interval.ms": featureLevels.jobs,
  "share.filter": featureLevels.jobs,
  "share.deduplication.window.ms": featureLevels.jobs,
  "share.result.retention.ms": featureLevels.jobs,
  "share.retention.strict": featureLevels.protocolGateways,
  "share.owner": featureLevels.protocolGateways,
  "share.partition.concurrency": featureLevels.jobRules,
  "share.key.concurrency": featureLevels.jobRules,
  "share.key.rate.limit.jobs": featureLevels.jobRules,
  "share.key.rate.limit.interval.ms": featureLevels.jobRules,
  "share.history.jobs": featureLevels.jobRules,
  "share.policy": featureLevels.jobRules,
  "share.own.topic.id": featureLevels.jobRules,
  "share.paused.keys": featureLevels.pausedKeys,
};

/** Whether no queue can have this setting in a cluster at `clusterLevel`. False for an unknown key. */
export function isQueueKeyGated(key: string, clusterLevel: number): boolean {
  return Object.hasOwn(levels, key) && levels[key as QueueConfigKey] > clusterLevel;
}

/**
 * Checks that every node of the cluster supports these queue settings.
 * @throws {ClusterError} UNSUPPORTED_VERSION for a key or value that needs a higher feature level;
 *   INVALID_CONFIG for an invalid setting.
 */
export function requireQueueConfigLevel(texts: ReadonlyMap<string, string>, clusterLevel: number): void {
  const settings = parseQueueConfig(texts);
  if (settings["share.delivery.count.limit"] < 0)
    requireFeature("this share.delivery.count.limit", featureLevels.jobs, clusterLevel);
  if (settings["share.partition.max.record.locks"] > 100_000)
    requireFeature("this share.partition.max.record.locks", featureLevels.jobs, clusterLevel);
  for (const key of texts.keys()) requireFeature(key, levels[key as QueueConfigKey], clusterLevel);
  if (usesLists(settings["share.filter"]))
    requireFeature('"lists" or "oneOf" in a filter', featureLevels.listFilters, clusterLevel);
}

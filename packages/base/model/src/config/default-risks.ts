// Tells which changes of a topic default can delete records or weaken a guarantee.

import { isTopicDefaultKey, type TopicDefaultKey } from "./topic-defaults.ts";

type Comparison = (from: string, to: string) => boolean;

const asLimit = (text: string) => (Number(text) < 0 ? Number.MAX_SAFE_INTEGER : Number(text));
const isLower: Comparison = (from, to) => asLimit(to) < asLimit(from);
const isHigher: Comparison = (from, to) => isLower(to, from);
const isEnabled: Comparison = (from, to) => from === "false" && to === "true";
const addsPolicy: Comparison = (from, to) => to.split(",").some((policy) => !from.includes(policy));

const losses: Partial<Record<TopicDefaultKey, readonly [Comparison, string]>> = {
  "log.retention.ms": [isLower, "deletes older records"],
  "log.retention.bytes": [isLower, "deletes the oldest records of larger partitions"],
  "log.retention.strict": [isEnabled, "lets retention delete unfinished jobs"],
  "log.cleanup.policy": [addsPolicy, "deletes records that the previous policy keeps"],
  "log.durability": [(from, to) => from === "fsync" && to !== from, "acknowledges writes before they are on disk"],
  "min.insync.replicas": [isLower, "acknowledges writes with fewer copies"],
  "unclean.leader.election.enable": [isEnabled, "lets an election lose acknowledged records"],
  "log.cleaner.delete.retention.ms": [isLower, "deletes tombstones sooner under compaction"],
  "log.cleaner.min.compaction.lag.ms": [isLower, "lets compaction delete younger records"],
  "log.flush.interval.ms": [isHigher, "delays the fsync under durability=replicated"],
  "log.flush.interval.messages": [isHigher, "delays the fsync under durability=replicated"],
};

/**
 * The changes of topic defaults that lose no data, but may break what an application relies on. Each setting has a
 * test of its old and new value, and the warning's text.
 */
const otherRisks: typeof losses = {
  "log.cleanup.policy": [(from, to) => addsPolicy(to, from), "stops a cleanup, so partitions can grow without limit"],
  "log.cleaner.max.compaction.lag.ms": [isHigher, "keeps overwritten and deleted values longer under compaction"],
  "log.message.timestamp.type": [(from, to) => from !== to, "changes the timestamps that retention and consumers use"],
};

/**
 * Describes how changing a topic default from `from` to `to` keeps less data or is less safe; undefined if it does
 * neither. The values are in stored form.
 */
export function lossOfChange(key: string, from: string, to: string): string | undefined {
  return effectIn(losses, key, from, to);
}

/**
 * Describes why an operator should confirm this change of a topic default: it loses data or safety, or may break
 * applications. Undefined if it is harmless.
 */
export function riskOfChange(key: string, from: string, to: string): string | undefined {
  return lossOfChange(key, from, to) ?? effectIn(otherRisks, key, from, to);
}

function effectIn(table: typeof losses, key: string, from: string, to: string): string | undefined {
  const row = isTopicDefaultKey(key) ? table[key] : undefined;
  return row?.[0](from, to) ? row[1] : undefined;
}

// Decides which topics a restore creates, with which names, settings and epochs.

import type { ExportedTopic, MetadataExport, RestoredTopicSpec } from "@varve/api";
import {
  ClusterError,
  encodeUtf8,
  isHistoryKey,
  isManagedTopicKey,
  listFirst,
  throttledReplicasTable,
} from "@varve/model";
import { murmur2 } from "@varve/record";
import { type Gap, gapsOf, lossWarnings, type PartitionLoss, stateConsequences } from "./losses.ts";
import type { BackedUpTopic, Manifest } from "./manifest.ts";
import { isInternalTopic } from "./topic-kinds.ts";

/**
 * A restore raises each leader epoch by the backup's age divided by this many milliseconds. Elections
 * raise epochs more slowly than that. So a second restore of the same backup starts above every epoch
 * used since the first, and consumers can detect that the log has changed.
 */
const msPerEpoch = 10_000;

export interface PlanOptions {
  /** Restores only this topic, into a cluster that may have others. */
  readonly topic?: string | undefined;
  /** The name under which `topic` is restored. Default: its name in the backup. */
  readonly name?: string | undefined;
  /**
   * The replication factor of the restored topics. Default: that in the backup, but at most the
   * number of nodes.
   */
  readonly replicationFactor?: number | undefined;
  /** Overrides the settings of all but the internal topics. */
  readonly config?: Readonly<Record<string, string>> | undefined;
}

export interface PlannedTopic {
  readonly source: BackedUpTopic;
  readonly spec: RestoredTopicSpec;
}

export interface RestorePlan {
  /**
   * The topics to restore, internal topics first, without those that an earlier run has finished.
   */
  readonly topics: readonly PlannedTopic[];
  /** Whether this restore continues an interrupted run. */
  readonly isResumed: boolean;
  /**
   * The offset ranges that the restore leaves out, also in topics that an earlier run has finished.
   */
  readonly gaps: readonly Gap[];
  readonly warnings: readonly string[];
}

/**
 * Returns the id of the backup whose restore has begun but not finished, if any. If the options name a
 * topic, only a restore of that topic counts.
 */
export function unfinishedBackupId(
  { topics }: MetadataExport,
  { topic, name = topic }: PlanOptions,
): string | undefined {
  const begun = topics.find((one) => one.config.has("restore.id") && one.name === (name ?? one.name));
  return begun?.config.get("restore.id")?.split("/")[0];
}

/** The backup's topics that the options select. @throws {ClusterError} RESOURCE_NOT_FOUND */
export function sourcesOf({ id, topics }: Manifest, { topic: wanted }: PlanOptions): readonly BackedUpTopic[] {
  if (wanted === undefined) return topics;
  const found = topics.find((topic) => topic.name === wanted && !isInternalTopic(topic));
  if (found === undefined) throw new ClusterError("RESOURCE_NOT_FOUND", `backup ${id} has no topic ${wanted}`);
  return [found];
}

/**
 * Decides which topics a restore creates, with which names, settings and leader epochs.
 * @throws {ClusterError} if the target cluster cannot take the backup, or has a different restore
 * unfinished.
 */
export function planRestore(
  manifest: Manifest,
  target: MetadataExport,
  options: PlanOptions,
  losses: readonly PartitionLoss[],
  nowMs: number,
): RestorePlan {
  if (manifest.featureLevel > target.featureLevel) {
    const levels = `feature level ${manifest.featureLevel}, but the cluster is at level ${target.featureLevel}`;
    throw new ClusterError("UNSUPPORTED_VERSION", `backup ${manifest.id} needs ${levels}`);
  }
  const isWhole = options.topic === undefined;
  // With the same id, the new cluster would treat the old cluster's tiered objects and backups as
  // its own.
  if (isWhole && target.clusterId === manifest.clusterId) {
    const advice = "restore into an empty cluster with another cluster.id";
    throw new ClusterError(
      "POLICY_VIOLATION",
      `the cluster has the id of the backup's, ${manifest.clusterId}; ${advice}`,
    );
  }
  const sources = sourcesOf(manifest, options);
  const gaps = losses.flatMap(gapsOf);
  const restoreId = `${manifest.id}/${fingerprintOf(options, gaps)}`;
  const ageMs = nowMs - manifest.timeMs;
  const planned = sources.map((source) => ({
    source,
    spec: specOf(source, restoreId, target.nodeCount, ageMs, options),
  }));
  const existing = new Map(target.topics.map((topic) => [topic.name, topic]));
  const begun = planned.flatMap(({ spec }) => existing.get(spec.name)?.config.get("restore.id") ?? []);
  const other = begun.find((id) => id !== restoreId);
  if (other !== undefined) {
    const problem = `a restore of backup ${other.split("/")[0]} is unfinished, and this one has another backup, other options or other gaps`;
    throw new ClusterError(
      "INVALID_REQUEST",
      `${problem}; repeat that command, or ${isWhole ? "start with an empty cluster" : "delete its topic"}`,
    );
  }
  const isFinished = ({ topicId }: RestoredTopicSpec, found: ExportedTopic | undefined) =>
    begun.length > 0 && found?.topicId === topicId && !found.config.has("restore.id");
  const topics = planned.filter(({ spec }) => !isFinished(spec, existing.get(spec.name)));
  const warnings = [...(isWhole ? partialWarnings(manifest) : readerWarnings(planned)), ...lossWarnings(losses)];
  return { topics, isResumed: begun.length > 0, gaps, warnings };
}

function specOf(
  source: BackedUpTopic,
  restoreId: string,
  nodeCount: number,
  ageMs: number,
  options: PlanOptions,
): RestoredTopicSpec {
  // Throttle lists name the other cluster's brokers, and a backup holds no mirror.
  const isDropped = (key: string) => key in throttledReplicasTable || (isManagedTopicKey(key) && !isHistoryKey(key));
  const own = [...source.config].filter(([key]) => !isDropped(key));
  const overrides = isInternalTopic(source) ? [] : Object.entries(options.config ?? {});
  return {
    topicId: source.topicId,
    name: options.name ?? source.name,
    config: new Map([...own, ...overrides]),
    inherited: isInternalTopic(source) ? new Map() : source.inherited,
    replicationFactor: options.replicationFactor ?? Math.min(source.replicationFactor, nodeCount),
    restoreId,
    leaderEpochs: source.partitions.map(
      ({ leaderEpoch, chunks }) =>
        Math.max(leaderEpoch, chunks.at(-1)?.lastEpoch ?? 0) + 1 + Math.max(0, Math.floor(ageMs / msPerEpoch)),
    ),
  };
}

/**
 * Hashes a restore's options and the offset ranges that it leaves out. An interrupted restore may be
 * resumed only with the same hash, since its topics were already created and partly filled accordingly.
 */
function fingerprintOf({ topic, name, replicationFactor, config = {} }: PlanOptions, gaps: readonly Gap[]): string {
  const ranges = gaps.map((gap) => [gap.topic, gap.partition, gap.firstOffset, gap.lastOffset]);
  const text = JSON.stringify([topic, name, replicationFactor, Object.entries(config).sort(), ...ranges]);
  return (murmur2(encodeUtf8(text)) >>> 0).toString(16);
}

/**
 * Warns of topics that are restored under their old name but with a new id. Their consumers find them again, but
 * have lost their progress, which was stored under the old id.
 */
function readerWarnings(topics: readonly PlannedTopic[]): string[] {
  return topics
    .filter(({ source, spec }) => spec.name === source.name)
    .map(
      ({ spec: { name } }) =>
        `the groups, queues and pipelines that read ${name} have no progress in the restored topic, so they may handle its records again, ` +
        "and any dead letters in it are outstanding again; to skip its records, run " +
        `\`varve group seek GROUP --topic ${name} --to end --yes\`, \`varve queue create QUEUE ${name} --from end\` or, ` +
        "for dead letters, `varve queue discard QUEUE --yes` before you start them",
    );
}

function partialWarnings({ id, partial }: Manifest): string[] {
  if (partial === undefined) return [];
  const { pattern, omittedTopics } = partial;
  const lacks =
    omittedTopics.length === 0
      ? "which matched every topic at the time"
      : `and lacks ${listFirst(omittedTopics)}; afterwards, --topic restores a topic's records from another backup`;
  const lostState = Object.entries(stateConsequences)
    .filter(([name]) => omittedTopics.includes(name))
    .map(([name, consequence]) => `topic ${name} is left out: ${consequence}`);
  return [`backup ${id} is partial: it has the topics ${pattern}, ${lacks}`, ...lostState];
}

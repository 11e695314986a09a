// Makes this cluster's topics follow those of the source: new and deleted ones, added partitions, settings and leader
// epochs.

import type { CopyReport, MirroredTopicSpec, SourceCluster, SourceTopic } from "@varve/api";
import {
  followsDeletion,
  type MetadataImage,
  mirroredTopics,
  settingsOf,
  splitTopicPrefix,
  type TopicImage,
  topicByName,
} from "@varve/metadata";
import {
  areSameGrowths,
  featureLevels,
  growthPointCount,
  growthsWithin,
  internalTopicNames,
  isHistoryKey,
  isManagedTopicKey,
  type MirrorConfig,
  parseTopicConfig,
  partitionKey,
  printValue,
  type TopicConfigKey,
  type TopicId,
  throttledReplicasTable,
  topicConfigTable,
  topicMatcher,
} from "@varve/model";
import { alterMirror, type MirrorContext, slices } from "../context.ts";

/**
 * The most partitions that a mirror names in one request to the controller. Each topic's own overhead
 * counts as `topicWeight` further partitions.
 */
const requestPartitionsMax = 4_000;
const topicWeight = 20;
const requestDeletionsMax = 1_000;

/**
 * Returns the source's topics that the mirror copies. A topic that is already mirrored stays selected
 * even if the mirror's `topics` pattern no longer matches it. A topic that has failed over to this
 * cluster ahead of the others is left out, unless it has since been deleted here.
 */
export function selectedTopics({ host, mirror }: MirrorContext, { topics }: SourceCluster): SourceTopic[] {
  const matches = topicMatcher(mirror.topics);
  const hasCopy = (name: string) => topicByName(host.metadata.image, name)?.config["mirror.name"] === mirror.name;
  const notes = settingsOf(host.metadata.image, "mirror-notes", mirror.name);
  const isSplit = (name: string) => notes.has(splitTopicPrefix + name) && host.metadata.image.topicIds.has(name);
  return topics.filter(
    ({ name }) =>
      mirror.isStandby || hasCopy(name) || (matches(name) && !internalTopicNames.includes(name) && !isSplit(name)),
  );
}

/** Returns the mirror's local copy of a source topic, if there is one. */
export function copyOf(image: MetadataImage, mirror: MirrorConfig, source: SourceTopic): TopicImage | undefined {
  const topic = topicByName(image, source.name);
  const isCopy = topic?.config["mirror.name"] === mirror.name && topic.config["mirror.source.id"] === source.topicId;
  return isCopy ? topic : undefined;
}

/**
 * Returns the local topics to delete because the source has deleted them, as many as fit in one
 * request.
 */
export function deletionsOf(
  { host, mirror }: MirrorContext,
  { deletedTopicIds = [], topics }: SourceCluster,
): TopicId[] {
  // A cluster that has returned holds topics again which it had deleted itself.
  const isListed = (topicId: TopicId) => topics.some((topic) => topic.topicId === topicId);
  return deletedTopicIds
    .filter((topicId) => followsDeletion(host.metadata.image, mirror, topicId) && !isListed(topicId))
    .slice(0, requestDeletionsMax);
}

/** Deletes the local topics that must follow a deletion in the source. @throws {ClusterError} */
export async function followDeletions(context: MirrorContext, cluster: SourceCluster): Promise<void> {
  const deletions = deletionsOf(context, cluster);
  if (deletions.length === 0) return;
  const topics = deletions.map((topicId) => context.host.metadata.image.topics.get(topicId)!.name);
  context.ports.logger.info("deleting topics that the source has deleted", { topics: topics.join() });
  await alterMirror(context, { deletions });
}

export interface TopicSpecs {
  readonly specs: readonly MirroredTopicSpec[];
  /** By topic name: why the topic's settings or partitions could not be read from the source. */
  readonly problems: Map<string, string>;
  /** The topic settings that cannot be copied, each with the reason. */
  readonly dropped: ReadonlyMap<string, string>;
}

/**
 * Reads the topics' settings from the source, and builds the specifications of their local copies.
 * @throws {ClusterError}
 */
export async function specsOf({ source, signal }: MirrorContext, topics: readonly SourceTopic[]): Promise<TopicSpecs> {
  const found = {
    specs: [] as MirroredTopicSpec[],
    problems: new Map<string, string>(),
    dropped: new Map<string, string>(),
  };
  for (const some of slices(topics, requestPartitionsMax / topicWeight)) {
    const names = some.map(({ name }) => name);
    const outcomes = await source.describeConfigs(names, signal);
    for (const [at, { topicId, name, partitions, growths }] of some.entries()) {
      const outcome = outcomes[at]!;
      const leaderEpochs = partitions.map(({ leaderEpoch }) => Math.max(0, leaderEpoch));
      if (outcome.kind === "failed") found.problems.set(name, outcome.failure.message);
      else if (partitions.length === 0)
        found.problems.set(name, "the source does not describe its partitions; may the login read it?");
      else {
        const config = localConfig(outcome.value, found.dropped);
        found.specs.push({ topicId, name, config, leaderEpochs, growths });
      }
    }
  }
  return found;
}

export function inRequests(specs: readonly MirroredTopicSpec[]): MirroredTopicSpec[][] {
  const weightOf = (spec: MirroredTopicSpec) => topicWeight + spec.leaderEpochs.length + growthPointCount(spec.growths);
  return slices(specs, requestPartitionsMax, weightOf);
}

/**
 * Creates and updates the mirrored topics to match the source's partitions, epochs and settings.
 * @param readsAll also compares the settings of the topics that seem up to date.
 * @returns by topic name, why each topic that could not be created or updated has failed.
 * @throws {ClusterError}
 */
export async function followTopics(
  context: MirrorContext,
  topics: readonly SourceTopic[],
  readsAll: boolean,
): Promise<ReadonlyMap<string, string>> {
  const { host, mirror } = context;
  const localOf = (topic: SourceTopic) => copyOf(host.metadata.image, mirror, topic);
  const storesGrowths = host.metadata.image.featureLevel >= featureLevels.growthPoints;
  const hasOtherGrowths = (topic: SourceTopic) =>
    storesGrowths && !areSameGrowths(localOf(topic)?.growths, topic.growths);
  const behind = new Set(topics.filter((topic) => !hasPartitionsOf(localOf(topic), topic) || hasOtherGrowths(topic)));
  const { specs, problems } = await specsOf(context, readsAll ? topics : [...behind]);
  const names = new Set(Array.from(behind, ({ name }) => name));
  const changed = specs.filter(
    (spec) => names.has(spec.name) || !hasConfigOf(topicByName(host.metadata.image, spec.name), spec),
  );
  for (const some of inRequests(changed)) {
    for (const [at, outcome] of (await alterMirror(context, { topics: some })).entries())
      if (outcome.kind === "failed") problems.set(some[at]!.name, outcome.failure.message);
  }
  return problems;
}

/**
 * During a promotion, lowers the growth points that the sealed logs have not reached. That gives their topics new
 * leader epochs, so they are sealed again.
 * @param reports of all mirrored partitions.
 * @returns whether any point was lowered.
 * @throws {ClusterError}
 */
export async function lowerGrowthPoints(
  context: MirrorContext,
  reports: ReadonlyMap<string, CopyReport>,
): Promise<boolean> {
  const topics = mirroredTopics(context.host.metadata.image, context.mirror.name);
  const lowered = topics.flatMap(({ topicId, partitions, growths: before = [] }) => {
    const ends = Array.from(
      partitions.keys(),
      (partition) => reports.get(partitionKey({ topicId, partition }))!.endOffset,
    );
    const growths = growthsWithin(before, ends);
    return areSameGrowths(before, growths) ? [] : { topicId, growths };
  });
  for (const some of slices(lowered, requestPartitionsMax, ({ growths }) => topicWeight + growthPointCount(growths)))
    await alterMirror(context, { grownTopics: some });
  return lowered.length > 0;
}

/**
 * Finds mirrored topics that the source no longer lists but has not deleted, each with the reason.
 * Kafka omits topics that the login may not describe, which must not look like a deletion.
 */
export async function hiddenTopics(
  context: MirrorContext,
  listed: readonly SourceTopic[],
): Promise<Map<string, string>> {
  const { host, mirror, source, signal } = context;
  const names = new Set(listed.map(({ name }) => name));
  const unlisted = mirroredTopics(host.metadata.image, mirror.name).flatMap(({ name }) =>
    names.has(name) ? [] : name,
  );
  const problems = new Map<string, string>();
  for (const some of slices(unlisted, requestPartitionsMax / topicWeight)) {
    for (const [at, outcome] of (await source.describeConfigs(some, signal)).entries()) {
      if (outcome.kind === "ok") problems.set(some[at]!, "the source does not list it");
      else if (outcome.failure.code !== "UNKNOWN_TOPIC_OR_PARTITION") problems.set(some[at]!, outcome.failure.message);
    }
  }
  return problems;
}

function hasPartitionsOf(local: TopicImage | undefined, { partitions }: SourceTopic): boolean {
  const isAhead = ({ leaderEpoch }: { readonly leaderEpoch: number }, at: number) =>
    (local?.partitions.get(at)?.leaderEpoch ?? -1) > leaderEpoch;
  return local !== undefined && partitions.every(isAhead);
}

function hasConfigOf(local: TopicImage | undefined, { config }: MirroredTopicSpec): boolean {
  const copied = [...(local?.configTexts ?? [])].filter(([key]) => isCopied(key));
  return copied.length === config.size && copied.every(([key, text]) => config.get(key) === text);
}

/**
 * Whether a topic setting is copied from the source. Replica throttles are not, since they name the
 * source's brokers. Nor is tiering, since a mirror keeps its records on disk.
 */
function isCopied(key: string): boolean {
  if (isManagedTopicKey(key)) return isHistoryKey(key);
  return !(key in throttledReplicasTable) && !/^(remote|local\.retention)\./.test(key);
}

/**
 * Converts a source topic's settings to Varve's stored form. Numbers are clamped to Varve's ranges,
 * and unusable settings are added to `dropped`.
 */
function localConfig(texts: ReadonlyMap<string, string>, dropped: Map<string, string>): Map<string, string> {
  const config = new Map<string, string>();
  if (texts.get("remote.storage.enable") === "true")
    dropped.set("remote.storage.enable", "a mirror keeps all records on disk; enable tiering after the promotion");
  for (const [key, given] of texts) {
    if (!isCopied(key)) continue;
    const property = Object.hasOwn(topicConfigTable, key) ? topicConfigTable[key as TopicConfigKey] : undefined;
    const isRanged = property !== undefined && "min" in property && /^\d+$/.test(given);
    const text = isRanged ? String(Math.min(property.max, Math.max(property.min, Number(given)))) : given;
    const parsed = parseTopicConfig(new Map([[key, text]]));
    if ("values" in parsed) config.set(key, printValue(Object.values(parsed.values)[0]));
    else dropped.set(key, property === undefined ? "Varve has no such setting" : parsed.problems[0]!);
  }
  return config;
}

// Makes a topic follow its source: creates or adopts it, and gives it the source's settings, partitions and epochs.

import type { MirroredTopicSpec } from "@varve/api";
import {
  type MetadataImage,
  type MetadataRecord,
  replayAll,
  settingsOf,
  type TopicImage,
  topicByName,
} from "@varve/metadata";
import {
  ClusterError,
  epochMargin,
  formatRestoreOrigins,
  isHistoryKey,
  isManagedTopicKey,
  kafkaCopyTopicId,
  type MirrorConfig,
  parseRestoreOrigins,
  parseStagedEpochs,
  type TopicId,
  throttledReplicasTable,
} from "@varve/model";
import { configChanges } from "./alter-configs.ts";
import { copyGrowths } from "./copy-growths.ts";
import { addPartitions } from "./create-partitions.ts";
import { createTopics, type TopicDefaults } from "./create-topics.ts";
import { checkTopicConfig } from "./topic-config.ts";

/** The highest leader epoch that a mirror accepts from its source. It leaves half of the epochs to later elections. */
const sourceEpochMax = 2 ** 30;
const promotedKey = "mirror.promoted.epoch";

/** Collects the metadata records of one decision, and keeps the image that they result in. */
export class Draft {
  readonly records: MetadataRecord[] = [];
  image: MetadataImage;

  constructor(image: MetadataImage) {
    this.image = image;
  }

  add(records: Iterable<MetadataRecord>): void {
    const added = [...records];
    this.image = replayAll(this.image, added);
    for (const record of added) this.records.push(record);
  }

  /** Sets keys of a topic's config, except those that have the value already. Undefined removes a key. */
  setTopicKeys(topicId: TopicId, texts: Readonly<Record<string, string | undefined>>): void {
    const stored = new Map<string, string>(this.image.topics.get(topicId)!.configTexts);
    const changed = Object.entries(texts).filter(([key, value]) => stored.get(key) !== value);
    this.add(changed.map(([key, value]) => ({ kind: "topic-config", topicId, key, value })));
  }

  /**
   * Sets keys in a mirror's definition, or in the state that it keeps in the metadata (its notes), except those
   * that have the value already. Undefined removes a key.
   */
  setMirrorKeys(
    resourceType: "mirror" | "mirror-notes",
    resourceName: string,
    texts: readonly (readonly [key: string, value: string | undefined])[],
  ): void {
    const stored = settingsOf(this.image, resourceType, resourceName);
    const changed = texts.filter(([key, value]) => stored.get(key) !== value);
    this.add(changed.map(([key, value]) => ({ kind: "setting", resourceType, resourceName, key, value })));
  }

  /**
   * Raises the leader epochs of a topic's partitions.
   * @param epochOf returns a partition's next epoch; one that is no higher changes nothing.
   */
  raiseEpochs(topicId: TopicId, epochOf: (partition: number, current: number) => number): void {
    for (const [partition, state] of this.image.topics.get(topicId)!.partitions) {
      const leaderEpoch = epochOf(partition, state.leaderEpoch);
      const next = { ...state, leaderEpoch, partitionEpoch: state.partitionEpoch + 1 };
      if (leaderEpoch > state.leaderEpoch) this.add([{ kind: "partition-change", topicId, partition, ...next }]);
    }
  }
}

export interface TopicPlacement {
  readonly freshId: TopicId;
  readonly defaults: TopicDefaults;
}

/**
 * Returns the records that create or adopt a mirrored topic, and give it its source's settings, partitions and
 * epochs.
 * @throws {ClusterError}
 */
export function followTopic(
  image: MetadataImage,
  mirror: MirrorConfig,
  spec: MirroredTopicSpec,
  placement: TopicPlacement,
): readonly MetadataRecord[] {
  const { name, leaderEpochs, growths = [] } = spec;
  if (leaderEpochs.some((epoch) => epoch > sourceEpochMax))
    throw new ClusterError("INVALID_REQUEST", `${name} has a leader epoch above ${sourceEpochMax} in the source`);
  const promotedEpoch = Math.min(sourceEpochMax, Math.max(0, Math.trunc(Number(spec.config.get(promotedKey))) || 0));
  const config = new Map([...spec.config].filter(([key]) => !isHistoryKey(key)));
  const draft = new Draft(image);
  const existing = topicByName(image, name);
  if (existing === undefined) draft.add(newTopic(image, mirror, { ...spec, config }, placement));
  else checkContinues(existing, mirror, spec, promotedEpoch);
  const { topicId, configTexts, partitions, config: before } = topicByName(draft.image, name)!;
  const isOwn = (key: string) => isManagedTopicKey(key) || key in throttledReplicasTable;
  const unset = [...configTexts.keys()].filter((key) => !config.has(key) && !isOwn(key));
  draft.add(
    configChanges(draft.image, draft.image.topics.get(topicId)!, checkTopicConfig(draft.image, name, config), unset),
  );
  draft.setTopicKeys(topicId, {
    "mirror.name": mirror.name,
    "mirror.source.id": spec.topicId,
    [promotedKey]: promotedEpoch === 0 ? undefined : String(promotedEpoch),
    "mirror.staged.since": parseStagedEpochs(spec.config.get("mirror.staged.since")).join() || undefined,
    "restore.origins": formatRestoreOrigins(parseRestoreOrigins(spec.config.get("restore.origins"))) || undefined,
  });
  const grows = leaderEpochs.length > partitions.size;
  if (grows) {
    const request = { topicName: name, partitionCount: leaderEpochs.length, validateOnly: false };
    draft.add(addPartitions(draft.image, request).records);
  }
  draft.add(copyGrowths(draft.image, { topicId, growths }));
  // As in the source, a reader must look the topic up before it reads past a growth point.
  const step = Number(grows && growths.length > 0);
  // A new epoch also ends the writes and the coordinators of a topic that returns.
  const isNew = before["mirror.name"] === "";
  draft.raiseEpochs(topicId, (partition, current) => {
    const source = leaderEpochs[partition] ?? 0;
    return isNew || current <= source ? Math.max(current, source) + epochMargin : current + step;
  });
  return draft.records;
}

function newTopic(
  image: MetadataImage,
  mirror: MirrorConfig,
  { topicId: sourceId, name, config, leaderEpochs }: MirroredTopicSpec,
  { freshId, defaults }: TopicPlacement,
): readonly MetadataRecord[] {
  // Queues and the catalog name topics by id, and a returning cluster knows its topics by it.
  const topicId = mirror.protocol === "kafka" ? kafkaCopyTopicId(freshId) : sourceId;
  if (image.topics.has(topicId) || image.removedTopics.has(topicId))
    throw new ClusterError("TOPIC_ALREADY_EXISTS", `an earlier copy of ${name} is not deleted on every broker yet`);
  const replicationFactor = mirror["replication.factor"] || undefined;
  const topic = { name, partitionCount: leaderEpochs.length, config };
  const { records, response } = createTopics(image, {
    topics: [{ ...topic, replicationFactor }],
    topicIds: [topicId],
    defaults,
    validateOnly: false,
    isMirrored: true,
  });
  const [outcome] = response;
  if (outcome?.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
  return records;
}

/**
 * Checks that a mirror may copy into an existing topic.
 * @throws {ClusterError} TOPIC_ALREADY_EXISTS unless the topic is the mirror's copy, or the source was promoted
 * from it.
 */
function checkContinues(topic: TopicImage, mirror: MirrorConfig, spec: MirroredTopicSpec, promotedEpoch: number): void {
  const { name, config, topicId, partitions } = topic;
  const reject = (problem: string): never => {
    throw new ClusterError("TOPIC_ALREADY_EXISTS", `topic ${name} ${problem}`);
  };
  if (config["mirror.name"] === mirror.name) {
    if (config["mirror.source.id"] !== spec.topicId) reject("was recreated in the source");
    return;
  }
  if (config["mirror.name"] !== "") reject(`belongs to mirror ${config["mirror.name"]}`);
  const advice = mirror.isStandby
    ? "save what you need and delete it, or start a standby with empty data directories"
    : "delete it, or leave it out with !";
  if (topicId !== spec.topicId || config["restore.id"] !== "") {
    const returning =
      mirror.isStandby && !mirror.discard
        ? "; if this cluster returns and the source has recreated it, add --discard"
        : "";
    reject(`exists in this cluster, and is no copy of the source's; ${advice}${returning}`);
  }
  if (promotedEpoch <= config[promotedKey])
    reject("is newer in this cluster: the source was not promoted after it; are the two clusters swapped?");
  if (config["remote.storage.enable"]) reject(`is tiered, and a mirror keeps all its records on disk; ${advice}`);
  if (partitions.size > spec.leaderEpochs.length) reject(`has more partitions than in the source; ${advice}`);
}

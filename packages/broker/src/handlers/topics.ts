// Read-only requests served from the metadata image: cluster, topics and topic configs.

import type {
  ClusterLayout,
  ConfigEntry,
  Outcome,
  RecordLimits,
  TopicDescription,
  TopicOutcome,
  TopicPage,
  TopicReference,
  TopicSummary,
} from "@varve/api";
import { brokerAddress, type MetadataImage, pipelineTopicOf, type TopicImage, topicByName } from "@varve/metadata";
import {
  ClusterError,
  type Failure,
  inertTopicConfigTable,
  isManagedTopicKey,
  type ListenerId,
  printValue,
  type TopicConfigKey,
  throttledReplicasTable,
  tieredTopicConfigTable,
  topicConfigTable,
} from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { isInternal } from "../coordinators/internal-topic.ts";
import { isHungAndDeposed } from "../membership/hung-brokers.ts";
import { inheritedValues } from "../settings/describe-settings.ts";

/** The default and maximum number of topics in one page of a listing. */
export const topicsPerPageMax = 1000;

/**
 * Describes the cluster to a client. As in Kafka, omits brokers that are fenced or lack this listener. A Kafka
 * listener also omits brokers that hang.
 */
export function describeCluster(
  { metadata, link, nodeId, view, silentBrokers }: BrokerContext,
  listener: ListenerId,
): ClusterLayout {
  const { clusterId, brokers } = metadata.image;
  if (clusterId === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", "cluster metadata has not loaded yet");
  const own = brokers.get(nodeId);
  const isDegraded = view.staleness !== undefined || own?.demotion !== undefined || own?.isFenced === true;
  return {
    clusterId,
    controllerId: link.likelyId,
    ...(isDegraded && { isDegraded }),
    brokers: [...brokers.values()].flatMap((broker) => {
      const { id, epoch, rack, isFenced } = broker;
      const address = brokerAddress(broker, listener);
      const isKafka = broker.listeners?.some(({ name, protocol }) => name === listener && protocol === "kafka");
      if (isKafka && isHungAndDeposed(metadata.image, silentBrokers(), id)) return [];
      return isFenced || address === undefined ? [] : [{ id, address, epoch, rack }];
    }),
  };
}

export function listTopics({ metadata }: BrokerContext, after: string, limit: number | undefined): TopicPage {
  const pageLength = Math.min(limit ?? topicsPerPageMax, topicsPerPageMax);
  const { topicIds, topics } = metadata.image;
  const page: TopicSummary[] = [];
  for (const [name, topicId] of topicIds.entriesAbove(after)) {
    if (isInternal(metadata.image, name)) continue;
    if (page.length === pageLength) return { topics: page, more: true };
    page.push(summarize(topics.get(topicId)!));
  }
  return { topics: page, more: false };
}

export function findTopic({ metadata }: BrokerContext, reference: TopicReference): TopicSummary | undefined {
  const found = find(metadata.image, reference);
  return "code" in found ? undefined : summarize(found);
}

export function describeTopics(
  { metadata, clock }: BrokerContext,
  references: readonly TopicReference[],
): readonly TopicOutcome<TopicDescription>[] {
  return references.map((reference) => {
    const found = find(metadata.image, reference);
    if ("code" in found) return { kind: "failed", failure: found };
    return { kind: "ok", value: describe(found), recordLimits: recordLimitsOf(found, clock) };
  });
}

function recordLimitsOf({ config, configTexts }: TopicImage, clock: BrokerContext["clock"]): RecordLimits {
  // While a leap of the clock is unconfirmed, the leader has such records retried instead of rejecting them.
  const isChecked = config["message.timestamp.type"] === "CreateTime" && !clock.hasPendingLeap;
  return {
    batchBytesMax: config["max.message.bytes"],
    segmentBytes: config["segment.bytes"],
    needsKey: config["cleanup.policy"].includes("compact"),
    timestampMsMin: isChecked ? clock.wallMs() - config["message.timestamp.before.max.ms"] : -Infinity,
    timestampMsMax: isChecked ? clock.wallMs() + config["message.timestamp.after.max.ms"] : Infinity,
    hasKeyIndex: config["key.index"],
    hasSteps: config["job.steps"],
    expiresByDefault:
      config["cleanup.policy"].includes("delete") && config["retention.ms"] >= 0 && !configTexts.has("retention.ms"),
  };
}

/**
 * Adds this broker's current metadata version to each outcome of a topic request. If the request changed the
 * metadata, call this only once the broker has applied the change.
 */
export function withVersion<T>(
  { metadata, nodeId }: BrokerContext,
  outcomes: readonly Outcome<T>[],
): readonly TopicOutcome<T>[] {
  const { quorumId } = metadata.image;
  if (quorumId === undefined) return outcomes;
  const metadataVersion = { quorumId, index: metadata.index, brokerId: nodeId };
  return outcomes.map((outcome) => ({ ...outcome, metadataVersion }));
}

/** Lists a topic's settings. Throttle lists and settings without effect are listed only if they are set. */
export function describeConfigs({ metadata }: BrokerContext, topicName: string): readonly ConfigEntry[] {
  const topic = find(metadata.image, { name: topicName });
  if ("code" in topic) throw new ClusterError(topic.code, topic.message);
  const isOmitted = (key: string) =>
    key in inertTopicConfigTable ||
    key in throttledReplicasTable ||
    key === "remote.storage.restore" ||
    key.startsWith("queue.start.") ||
    isManagedTopicKey(key) ||
    (key in tieredTopicConfigTable && !topic.config["remote.storage.enable"]);
  const listed = Object.entries(topicConfigTable).filter(
    ([key]) => !isOmitted(key) || topic.configTexts.has(key as TopicConfigKey),
  );
  const inherited = inheritedValues(metadata.image, topic);
  return listed.map(([key, property]) => {
    const layer = inherited.get(key as TopicConfigKey)?.[0];
    return {
      key,
      value: printValue(topic.config[key as TopicConfigKey]),
      isSet: topic.configTexts.has(key as TopicConfigKey),
      defaultValue: layer?.value ?? printValue(property.default),
      ...(layer && { defaultSource: layer.source }),
      about: property.about,
    };
  });
}

function find(image: MetadataImage, reference: TopicReference): TopicImage | Failure {
  if ("name" in reference) {
    const topic = topicByName(image, reference.name);
    return (
      topic ?? {
        code: "UNKNOWN_TOPIC_OR_PARTITION",
        message: `there is no topic ${JSON.stringify(reference.name.slice(0, 260))}`,
      }
    );
  }
  return (
    image.topics.get(reference.topicId) ?? {
      code: "UNKNOWN_TOPIC_ID",
      message: `no topic has the id ${reference.topicId}`,
    }
  );
}

function summarize(topic: TopicImage): TopicSummary {
  const { name, topicId, partitions } = topic;
  const pipeline = pipelineTopicOf(topic);
  return {
    name,
    topicId,
    partitionCount: partitions.size,
    replicationFactor: partitions.get(0)?.replicas.length ?? 0,
    ...(pipeline && { pipeline }),
  };
}

function describe(topic: TopicImage): TopicDescription {
  const { name, topicId, partitions, growths } = topic;
  const pipeline = pipelineTopicOf(topic);
  return {
    name,
    topicId,
    ...(pipeline && { pipeline }),
    ...(growths && { growths }),
    ...(growths && topic.config["mirror.name"] !== "" && { isMirrored: true }),
    partitions: [...partitions].map(
      ([partition, { leader, leaderEpoch, replicas, inSyncReplicas, targetReplicas }]) => ({
        partition,
        leader,
        leaderEpoch,
        replicas,
        inSyncReplicas,
        targetReplicas,
      }),
    ),
  };
}

// Tells a sender how long a topic keeps delayed jobs, and whether the cluster knows the newer job options.

import type { JobTopic } from "@varve/api";
import { topicByName } from "@varve/metadata";
import { ClusterError, featureLevels, jobDelayMsMax, type TopicConfig, validateTopicName } from "@varve/model";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";
import type { QueueContext } from "./queue-context.ts";

/** Both are undefined if age does not limit the topic's retention. */
export function delayLimitsOf(config: TopicConfig, featureLevel: number): Pick<JobTopic, "retentionMs" | "delayMsMax"> {
  const { "cleanup.policy": policy, "retention.ms": retentionMs, "retention.strict": isStrict } = config;
  if (!policy.includes("delete") || retentionMs < 0) return { retentionMs: undefined, delayMsMax: undefined };
  const waitsForQueues = !isStrict && featureLevel >= featureLevels.queueRetention;
  return { retentionMs, delayMsMax: waitsForQueues ? Math.max(jobDelayMsMax, retentionMs) : retentionMs };
}

export async function describeJobTopic(
  { broker, router }: QueueContext,
  name: string,
  findsQueues: boolean,
  signal: AbortSignal,
): Promise<JobTopic> {
  validateTopicName(name);
  // Sends to a known topic go on while no controller responds.
  const isKnown = topicByName(broker.metadata.image, name) !== undefined;
  const failure = isKnown ? undefined : await awaitCurrentMetadata(broker, signal);
  const { image } = broker.metadata;
  const topic = topicByName(image, name);
  if (topic === undefined)
    throw new ClusterError(
      failure?.code ?? "UNKNOWN_TOPIC_OR_PARTITION",
      failure?.message ?? `there is no topic ${name}`,
    );
  const id = { topicId: topic.topicId, partition: 0 };
  const shards = findsQueues ? [...(router.topic?.partitions.keys() ?? [])] : [];
  const readers = await Promise.all(shards.map((shard) => router.readers(shard, id, signal)));
  const { featureLevel } = image;
  const hasNoQueue = findsQueues && readers.flat().length === 0;
  return { featureLevel, ...delayLimitsOf(topic.config, featureLevel), hasNoQueue };
}

// Tells a sender how long a topic keeps delayed jobs. For a delay beyond the retention, it makes sure
// that retention waits.

import type { JobTopic } from "@varve/api";
import { topicByName } from "@varve/metadata";
import { ClusterError, jobDelayMsMax, type TopicConfig, validateTopicName } from "@varve/model";
import { awaitCurrentMetadata } from "../../metadata/read-barrier.ts";
import type { QueueContext } from "../queue-context.ts";

/**
 * The least time for which a delayed job's record is protected from retention after the job is due. A
 * worker needs this margin to start. It also protects the jobs that the producer sends in the next few
 * seconds, for which it does not request protection again.
 */
const slackMsMin = 60_000;

/**
 * Returns a topic's `retention.ms`, and the longest delay that its jobs may have. Both are undefined if
 * the topic never deletes records because of their age.
 */
export function delayLimitsOf(config: TopicConfig): Pick<JobTopic, "retentionMs" | "delayMsMax"> {
  const { "cleanup.policy": policy, "retention.ms": retentionMs, "retention.strict": isStrict } = config;
  if (!policy.includes("delete") || retentionMs < 0) return { retentionMs: undefined, delayMsMax: undefined };
  return { retentionMs, delayMsMax: isStrict ? retentionMs : Math.max(jobDelayMsMax, retentionMs) };
}

export async function prepareJobTopic(
  { broker, router, retention }: QueueContext,
  name: string,
  holdMs: number,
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
  const limits = delayLimitsOf(topic.config);
  const { retentionMs = 0, delayMsMax = 0 } = limits;
  if (holdMs > 0 && delayMsMax > retentionMs) {
    const id = { topicId: topic.topicId, partition: 0 };
    const shards = [...(router.topic?.partitions.keys() ?? [])];
    const readers = await Promise.all(shards.map((shard) => router.readers(shard, id, signal)));
    const untilMs = Math.ceil(broker.clock.wallMs()) + Math.min(holdMs, delayMsMax) + Math.max(retentionMs, slackMsMin);
    if (readers.flat().length === 0) await retention.delays.extend(topic.topicId, untilMs, signal);
  }
  return { featureLevel: image.featureLevel, ...limits };
}

// Stores in a queue object's topic where the next queue of that name starts. The topic outlasts the queue, and the
// application's next start would otherwise run all its finished and cancelled jobs again.

import type { QueueConfig } from "@varve/api";
import { topicByName } from "@varve/metadata";
import { ClusterError, featureLevels, type TopicId } from "@varve/model";
import type { BrokerContext } from "../../context.ts";
import { boundsAtLeaders } from "../jobs/ask-leaders.ts";

export interface DeletedQueue {
  readonly groupId: string;
  readonly config: QueueConfig;
  /** The topics in which the queue's state is deleted. */
  readonly topicIds: readonly TopicId[];
}

/**
 * Call it before the deletion. If that then fails, the offset has no effect, since only a new queue uses it.
 * @throws {ClusterError} if the topic's end cannot be looked up or stored.
 */
export async function storeSuccessorStart(
  broker: BrokerContext,
  { groupId, config, topicIds }: DeletedQueue,
  signal: AbortSignal,
): Promise<void> {
  const { image } = broker.metadata;
  const topic = topicByName(image, groupId);
  const isQueueObject = (config.get("share.policy") ?? "workers") !== "workers";
  if (!isQueueObject || topic === undefined || !topicIds.includes(topic.topicId)) return;
  if (image.featureLevel < featureLevels.safeDefaults || topic.config["mirror.name"] !== "") return;
  const [bounds] = await boundsAtLeaders(broker, [{ topicId: topic.topicId, partition: 0 }], signal);
  if (bounds?.stableEnd === undefined)
    throw new ClusterError(
      "LEADER_NOT_AVAILABLE",
      `queue ${groupId} cannot be deleted while its topic's end is unknown`,
    );
  if (bounds.stableEnd === 0) return;
  const { leaderEpoch } = (topicByName(broker.metadata.image, groupId) ?? topic).partitions.get(0)!;
  const set = new Map([
    ["queue.start.offset", String(bounds.stableEnd)],
    ["queue.start.epoch", String(leaderEpoch)],
  ]);
  await broker.link.alterConfigs({ topicName: groupId, set, unset: [], validateOnly: false }, signal);
}

// Logs the topic changes that harm a table or a pipeline's state. Most protocols cannot return a warning.

import type { DeletedTopic, Outcome } from "@varve/api";
import { type MetadataImage, pipelineTopicOf, topicByName } from "@varve/metadata";
import { pipelineDeletionWarning, topicGrowthWarning } from "@varve/model";
import type { Logger } from "@varve/runtime";

/**
 * Logs a warning if partitions were added to a compacted topic or a stream pipeline's own topic. `PipelineMonitor`
 * logs the growth of a pipeline's inputs, since only its coordinator knows them.
 */
export function logGrowth(logger: Logger, image: MetadataImage, name: string): void {
  const topic = topicByName(image, name);
  const effect =
    topic && topicGrowthWarning(name, pipelineTopicOf(topic), topic.config["cleanup.policy"].includes("compact"));
  if (effect !== undefined) logger.warn("partitions were added to a topic that holds state", { topic: name, effect });
}

/**
 * Logs a warning for each deleted topic that belonged to a stream pipeline.
 * @param before the metadata from before the deletion.
 */
export function logDeletions(logger: Logger, before: MetadataImage, outcomes: readonly Outcome<DeletedTopic>[]): void {
  for (const outcome of outcomes) {
    const topic = outcome.kind === "ok" ? before.topics.get(outcome.value.topicId) : undefined;
    const owner = topic && pipelineTopicOf(topic);
    if (topic === undefined || owner === undefined) continue;
    logger.warn("a pipeline's topic was deleted", {
      topic: topic.name,
      effect: pipelineDeletionWarning(topic.name, owner),
    });
  }
}

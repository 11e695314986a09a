// Recognizes the changelog and the repartition topic of a pipeline with state.

import { type PipelineTopic, parsePipelineTopic } from "@varve/model";
import type { TopicImage } from "./image.ts";

/**
 * The settings that every SDK sets on a stream pipeline's internal topics. They distinguish those from an
 * application's own topic with a name such as `users.changelog`.
 */
const markingKeys = ["message.timestamp.after.max.ms", "message.timestamp.before.max.ms"] as const;

export function pipelineTopicOf({ name, configTexts }: TopicImage): PipelineTopic | undefined {
  return markingKeys.every((key) => configTexts.has(key)) ? parsePipelineTopic(name) : undefined;
}

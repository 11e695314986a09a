// Finds the internal topics that hold the coordinators' state.

import { isStateTopic, offsetsTopicName } from "@varve/model";
import { type MetadataImage, type TopicImage, topicByName } from "./image.ts";

/**
 * Looks up a coordinator's internal topic. Undefined if it is missing, and for an uncompacted topic of that name,
 * which a user created with an older release.
 */
export function stateTopicOf(image: MetadataImage, name: string): TopicImage | undefined {
  const topic = topicByName(image, name);
  return topic !== undefined && isStateTopic(name, topic.config) ? topic : undefined;
}

export function offsetsTopicOf(image: MetadataImage): TopicImage | undefined {
  return stateTopicOf(image, offsetsTopicName);
}

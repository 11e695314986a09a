// Looks up a topic by name or id.

import type { TopicReference } from "@varve/api";
import type { MetadataImage, TopicImage } from "@varve/metadata";
import { topicByName } from "@varve/metadata";
import { ClusterError } from "@varve/model";

/**
 * Looks up a topic by name or id.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION for a name, UNKNOWN_TOPIC_ID for an id.
 */
export function findTopic(image: MetadataImage, reference: TopicReference): TopicImage {
  const topic = "name" in reference ? topicByName(image, reference.name) : image.topics.get(reference.topicId);
  if (topic !== undefined) return topic;
  if ("topicId" in reference) throw new ClusterError("UNKNOWN_TOPIC_ID", `no topic has the id ${reference.topicId}`);
  const { name } = reference;
  throw new ClusterError(
    "UNKNOWN_TOPIC_OR_PARTITION",
    `no topic ${JSON.stringify(name.length > 64 ? `${name.slice(0, 64)}…` : name)}`,
  );
}

/**
 * Rejects a change to a mirrored topic, whose settings and partitions follow those of its source.
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function rejectMirrored({ name, config }: TopicImage): void {
  const mirror = config["mirror.name"];
  if (mirror === "") return;
  const advice = `change it in the source, or after \`varve mirror promote ${mirror}\``;
  throw new ClusterError("POLICY_VIOLATION", `topic ${name} follows mirror ${mirror}; ${advice}`);
}

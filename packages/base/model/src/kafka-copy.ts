// Marks the id of a topic that was mirrored from Kafka. Its log is recovered before its metadata is
// known, so only the id can say whose transactions count.

import type { TopicId } from "./ids.ts";

/** The start of the id of every topic that was mirrored from Kafka: six bytes, as base64url text. */
const prefix = "kafkaCpy";

export function kafkaCopyTopicId(fresh: TopicId): TopicId {
  return (prefix + fresh.slice(prefix.length)) as TopicId;
}

/**
 * Whether the topic was mirrored from Kafka. In such a topic, transactional batches open transactions whatever
 * their producer id.
 */
export function holdsKafkaTransactions(topicId: TopicId): boolean {
  return topicId.startsWith(prefix);
}

// Marks the id of a topic that was mirrored from Kafka. Its log is recovered before its metadata is
// known, so only the id can say whose transactions count.

import type { TopicId } from "./ids.ts";

/** Six bytes as text. */
const prefix = "kafkaCpy";

export function kafkaCopyTopicId(fresh: TopicId): TopicId {
  return (prefix + fresh.slice(prefix.length)) as TopicId;
}

/** Whether the transactional batches of any producer id open transactions in this topic. */
export function holdsKafkaTransactions(topicId: TopicId): boolean {
  return topicId.startsWith(prefix);
}

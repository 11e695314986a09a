// Checks the name of a topic that should exist, before it is forwarded to the controller.

import { ClusterError, topicNameLengthMax } from "@varve/model";

/**
 * Checks the length of a topic name.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION if it is too long for any topic.
 */
export function boundedName(name: string): string {
  if (name.length <= topicNameLengthMax) return name;
  throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `no topic has a name of ${name.length} characters`);
}

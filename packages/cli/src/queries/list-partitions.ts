// Lists the partitions of one topic or of the whole cluster.

import { ClusterError, type PartitionDescription, type Varve } from "@varve/client";
import { internalTopicNames } from "@varve/model";
import { inChunks } from "./in-chunks.ts";

export interface TopicPartitionDescription extends PartitionDescription {
  readonly topic: string;
}

const topicsPerCall = 100;

/**
 * Describes the partitions of one topic, or of the whole cluster.
 * @param topic undefined selects all topics, skipping any that are deleted concurrently.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION if the named topic does not exist.
 */
export async function listPartitions(
  { admin }: Varve,
  topic: string | undefined,
  signal: AbortSignal,
): Promise<readonly TopicPartitionDescription[]> {
  const listed = topic === undefined ? await admin.listTopics({ signal }) : [];
  // Internal topics are not listed, but their replicas must be moved and verified like any others.
  const names = [
    ...new Set([...listed.map(({ name }) => name), ...(topic === undefined ? internalTopicNames : [topic])]),
  ];
  const found: TopicPartitionDescription[] = [];
  for (const outcome of await inChunks(names, topicsPerCall, (chunk) => admin.describeTopics(chunk, { signal }))) {
    if (outcome.kind === "ok")
      for (const partition of outcome.value.partitions) found.push({ topic: outcome.value.name, ...partition });
    else if (topic !== undefined) throw new ClusterError(outcome.failure.code, outcome.failure.message);
  }
  return found;
}

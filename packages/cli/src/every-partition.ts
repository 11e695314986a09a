// The partitions of a cluster, or of one topic, with who leads them and who is in sync.

import { ClusterError, type PartitionDescription, type Varve } from "@varve/client";
import { offsetsTopicName } from "@varve/model";
import { inPieces } from "./in-pieces.ts";

export interface TopicPartitionDescription extends PartitionDescription {
  readonly topic: string;
}

/** Topics that are described by one call. */
const topicsPerCall = 100;

/** @param topic all when it is not given. A topic that is deleted meanwhile is left out. @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION of the one. */
export async function everyPartition(
  { admin }: Varve,
  topic: string | undefined,
  signal: AbortSignal,
): Promise<readonly TopicPartitionDescription[]> {
  const listed = topic === undefined ? await admin.listTopics({ signal }) : [];
  // The offsets topic is not listed, but its replicas must be moved and verified like any others.
  const names = [...new Set([...listed.map(({ name }) => name), topic ?? offsetsTopicName])];
  const found: TopicPartitionDescription[] = [];
  for (const outcome of await inPieces(names, topicsPerCall, (piece) => admin.describeTopics(piece, { signal }))) {
    if (outcome.kind === "ok") for (const partition of outcome.value.partitions) found.push({ topic: outcome.value.name, ...partition });
    else if (topic !== undefined) throw new ClusterError(outcome.failure.code, outcome.failure.message);
  }
  return found;
}

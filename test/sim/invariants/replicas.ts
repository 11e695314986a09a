// The inputs of the partition invariants: replica state changes and their cluster context.

import type { MetadataImage, PartitionImage, TopicImage } from "@varve/metadata";
import type { NodeId, PartitionId } from "@varve/model";
import type { PartitionView, ServerView } from "@varve/server";

export interface ReplicaState {
  readonly role: PartitionView["role"];
  readonly leaderEpoch: number;
  readonly logStart: number;
  readonly logEnd: number;
  readonly durableEnd: number;
  readonly highWatermark: number;
}

export interface ReplicaChange {
  readonly nodeId: NodeId;
  readonly incarnation: string;
  readonly id: PartitionId;
  /** Undefined when the replica is first seen in this incarnation. */
  readonly before: ReplicaState | undefined;
  readonly after: ReplicaState;
}

/** The state of the partition across the cluster at the time of a change. */
export interface PartitionContext {
  /** From the committed metadata; undefined if the topic does not exist. */
  readonly topic: TopicImage | undefined;
  readonly partition: PartitionImage | undefined;
  /** Undefined if the node is down or has no replica. */
  replicaOn(nodeId: NodeId): PartitionView | undefined;
}

export function stateOf({ role, leaderEpoch = 0, highWatermark, log }: PartitionView): ReplicaState {
  return { role, leaderEpoch, highWatermark, logStart: log.logStart, logEnd: log.logEnd, durableEnd: log.durableEnd };
}

export function isSame(state: ReplicaState, { role, leaderEpoch = 0, highWatermark, log }: PartitionView): boolean {
  return (
    state.logEnd === log.logEnd &&
    state.highWatermark === highWatermark &&
    state.durableEnd === log.durableEnd &&
    state.role === role &&
    state.leaderEpoch === leaderEpoch &&
    state.logStart === log.logStart
  );
}

export function partitionContextOf(
  image: MetadataImage | undefined,
  id: PartitionId,
  viewOf: (nodeId: NodeId) => ServerView | undefined,
): PartitionContext {
  const topic = image?.topics.get(id.topicId);
  return {
    topic,
    partition: topic?.partitions.get(id.partition),
    replicaOn: (nodeId) => {
      for (const replica of viewOf(nodeId)?.broker?.partitions() ?? []) {
        if (replica.id.partition === id.partition && replica.id.topicId === id.topicId) return replica;
      }
      return undefined;
    },
  };
}

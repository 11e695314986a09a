// What a checkpoint stores about a target topic.

import type { TopicId } from "@varve/client";

interface PartitionState {
  /** The target partition's end offset before the replay wrote anything. */
  readonly start: number;
  /** An offset just after an acknowledged batch of the replay. No pending batch can lie below it. */
  end: number;
  /** The base sequence of the next batch to be built. */
  sequence: number;
}

export interface TopicState {
  readonly topicId: TopicId;
  /**
   * Identifies the cluster and span of leader epochs (`historyOf`) in which the target last had all acknowledged
   * batches. A change means that a failover or a restore may have lost some. Older versions did not write it.
   */
  readonly history?: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly partitions: readonly PartitionState[];
  /** Whether a job with an id has been copied. Older versions did not write it. */
  readonly hasJobIds?: boolean | undefined;
  /** The target partition of each batch in the checkpoint. */
  readonly pending: readonly number[];
}

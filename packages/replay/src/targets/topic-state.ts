// What a checkpoint stores about a target topic.

import type { TopicId } from "@varve/client";

interface PartitionState {
  /** The log end before the replay wrote anything. */
  readonly start: number;
  /** Follows an acknowledged batch; no pending batch can lie below it. */
  end: number;
  /** The base sequence of the next batch to be built. */
  sequence: number;
}

export interface TopicState {
  readonly topicId: TopicId;
  /** The topic's `historyOf` when it last had all acknowledged batches. Older versions did not write it. */
  readonly history?: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly partitions: readonly PartitionState[];
  /** Whether a job with an id has been copied. Older versions did not write it. */
  readonly hasJobIds?: boolean | undefined;
  /** The partition of each chunk of the step. */
  readonly pending: readonly number[];
}

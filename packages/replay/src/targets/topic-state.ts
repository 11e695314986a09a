// What a checkpoint stores about a target topic.

import type { TopicId } from "@varve/client";
import type { PartitionRange, TopicRange } from "../range.ts";

interface PartitionState {
  /** The target partition's end offset before the replay wrote anything. */
  readonly start: number;
  /** An offset just after an acknowledged batch of the replay. No pending batch can lie below it. */
  end: number;
  /** The base sequence of the next batch to be built. */
  sequence: number;
}

/** The source records that make up a batch. With the producer's id and the sequence, they determine its bytes. */
export interface BatchOrigin {
  /** The source offset of the batch's first record, in the partition with the same number. */
  readonly from: number;
  /** The source offset just after the batch's last record. */
  readonly until: number;
  /** The number of records. Markers and aborted records make it smaller than the number of offsets. */
  readonly count: number;
  /** The bytes of the records' keys and values. */
  readonly bytes: number;
  /** The CRC-32C in the batch's header. */
  readonly crc: number;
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
  /**
   * Whether records are partitioned by key even under the source's partition count, because the source has grown.
   * The target has no growth points, so each key needs one partition there.
   */
  readonly joinsKeys?: boolean | undefined;
  /** Whether a job with an id has been copied. Older versions did not write it. */
  readonly hasJobIds?: boolean | undefined;
  /** The target partition of each batch in the checkpoint. */
  readonly pending: readonly number[];
  /**
   * The origin of each batch, if the checkpoint reduces any to its first record. In one partition, either all
   * batches have an origin or none has.
   */
  readonly origins?: readonly (BatchOrigin | null)[];
}

/** Returns a range of the target. The replay's batches are in no transaction, but may lie behind another's open one. */
export function outputRange(topic: string, state: TopicState, partitions: readonly PartitionRange[]): TopicRange {
  const { topicId } = state;
  return { topic, topicId, partitionCount: state.partitions.length, partitions, isolation: "read-uncommitted" };
}

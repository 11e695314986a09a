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

/** The source records that make up a batch. With the producer's id, they determine its bytes. */
export interface BatchOrigin {
  /** The source offset of the batch's first record, in the partition with the same number. */
  readonly from: number;
  /** The source offset just after the batch's last record. */
  readonly until: number;
  /** The number of records. Markers and aborted records make it smaller than the number of offsets. */
  readonly count: number;
  /** The bytes of the records' keys and values. */
  readonly bytes: number;
  /** The batch's base sequence. */
  readonly sequence: number;
  /** The CRC-32C in the batch's header. */
  readonly crc: number;
}

/** How a partition continues if the target stores a substitute in place of the partition's pending batches. */
export interface Substitute {
  readonly partition: number;
  /** The source offset at which the replay continues. */
  readonly next: number;
  /** The number of deleted offsets that the replay skips to get there. */
  readonly expired: number;
  /** The number of records in the substitute. */
  readonly written: number;
  /** The bytes of the substitute's key and value. */
  readonly bytes: number;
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
  /**
   * The origin of each batch, if the checkpoint omits any. An omitted batch has an empty chunk. In one partition,
   * either all batches have an origin or none has.
   */
  readonly origins?: readonly (BatchOrigin | null)[];
  /**
   * Set while a resume offers the target one record in place of a batch that the source has removed. The record's
   * batch is an extra chunk, after those of `pending`.
   */
  readonly substitute?: Substitute;
}

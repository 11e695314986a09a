// A producer's state for one topic, and the choice of each record's partition.

import type { Failure, TopicId } from "@varve/model";
import type { RecordField } from "@varve/record";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import type { BatchQueue } from "./batch-queue.ts";
import type { HeldRecord } from "./held-record.ts";
import { partitionOfKey, type StickyPartition } from "./partitioner.ts";

export class ProducerTopic {
  readonly name: string;
  readonly queues: BatchQueue[] = [];
  readonly sticky: StickyPartition;
  metadata: TopicMetadata | undefined;
  /**
   * The topic metadata by which the queued records were assigned to partitions. Unlike `metadata`, it is kept when
   * the topic is deleted, so that a recreated topic's partition count can be compared with it.
   */
  placedBy: TopicMetadata | undefined;
  /** The topic id set by `Producer.pin`. Records then fail rather than go to another topic of this name. */
  pinnedId: TopicId | undefined;
  /**
   * With `stopOnError`: the failure of a record that had no partition yet. If set, the producer rejects all
   * further records for this topic.
   */
  stoppedBy: Failure | undefined;
  /**
   * With `stopOnError`: whether a record for this topic has waited outside the buffer. That record may yet fail
   * and stop the topic, so the producer must not drop this state as idle.
   */
  mayBeStopped = false;
  /**
   * The records that wait for metadata, in order. Once the topic is known, these are the records whose partition
   * is unknown, and with `stopOnError` all later ones.
   */
  held: HeldRecord[] = [];
  /** How many records the producer has accepted for this topic so far. */
  recordCount = 0;
  /**
   * The topic's record count at the producer's last cleanup of idle topics. If it is unchanged at the next
   * cleanup, the topic counts as unused.
   */
  sweptRecordCount: number | undefined;
  readonly #isAvailable: (partition: number) => boolean;

  /**
   * Creates the state of a topic without records.
   * @param isAvailable tells whether a partition appears writable.
   */
  constructor(
    name: string,
    metadata: TopicMetadata | undefined,
    sticky: StickyPartition,
    isAvailable: (partition: number) => boolean,
  ) {
    this.name = name;
    this.metadata = metadata;
    this.placedBy = metadata;
    this.sticky = sticky;
    this.#isAvailable = isAvailable;
  }

  /**
   * Whether the producer could drop this topic's state: no record is pending, and it has nothing to remember but
   * sequence numbers.
   */
  get isIdle(): boolean {
    if (this.pinnedId !== undefined || this.stoppedBy !== undefined || this.mayBeStopped) return false;
    return this.held.length === 0 && !this.queues.some((queue) => queue?.isActive || queue?.isStopped);
  }

  /**
   * Chooses a record's partition.
   * @returns undefined if the topic or the requested partition is unknown.
   */
  partitionOf(requested: number | undefined, key: RecordField, value: RecordField): number | undefined {
    if (this.metadata === undefined) return undefined;
    const { partitions } = this.metadata;
    if (requested !== undefined) return requested < partitions.length ? requested : undefined;
    if (key !== null) return partitionOfKey(key, partitions.length);
    return this.sticky.choose(value === null ? 0 : value.length, partitions.length, this.#isAvailable);
  }
}

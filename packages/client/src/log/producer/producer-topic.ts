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
  /** The metadata used to partition the queued records. Unlike `metadata`, it outlives the topic. */
  placedBy: TopicMetadata | undefined;
  /** The topic id set by `Producer.pin`. Records then fail rather than go to another topic of this name. */
  pinnedId: TopicId | undefined;
  /** With `stopOnError`: the failure of a record that had no partition yet. No further record is taken after it. */
  stoppedBy: Failure | undefined;
  /** With `stopOnError`: whether a record has waited outside the buffer, where it can fail and so stop the topic. */
  mayBeStopped = false;
  /**
   * The records that wait for metadata, in order. Once the topic is known, these are the records whose partition
   * is unknown, and with `stopOnError` all later ones.
   */
  held: HeldRecord[] = [];
  /** Records accepted so far. */
  recordCount = 0;
  /** `recordCount` at the last sweep for idle topics. */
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

  /** Whether the topic has no unsettled record, and nothing to remember but its sequence numbers. */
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

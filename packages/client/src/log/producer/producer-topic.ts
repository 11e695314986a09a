// A producer's state for one topic, and the choice of each record's partition.

import type { Failure, TopicId } from "@varve/model";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import type { BatchQueue } from "./batch-queue.ts";
import type { OutgoingRecord } from "./outgoing-record.ts";
import { partitionOfKey, type StickyPartition } from "./partitioner.ts";
import { SendLine } from "./send-line.ts";
import type { SendLines } from "./send-lines.ts";

export class ProducerTopic {
  readonly name: string;
  readonly queues: BatchQueue[] = [];
  readonly line: SendLine;
  readonly sticky: StickyPartition;
  metadata: TopicMetadata | undefined;
  /**
   * The topic metadata by which the queued records were assigned to partitions. Unlike `metadata`, it is kept when
   * the topic is deleted, so that a recreated topic's partition count can be compared with it.
   */
  placedBy: TopicMetadata | undefined;
  /** The topic id set by `UntypedProducer.pin`. Records then fail rather than go to another topic of this name. */
  pinnedId: TopicId | undefined;
  /** With `stopOnError`: the failure of a record that was in no batch yet. The records of later calls fail too. */
  stoppedBy: Failure | undefined;
  /** How many calls the producer has had for this topic. */
  callCount = 0;
  /** The call count at the producer's last cleanup of idle topics. If it is unchanged at the next, the topic is unused. */
  sweptCallCount: number | undefined;
  /** The position of the call whose failure is `stoppedBy`. */
  #stoppedAt = Number.POSITIVE_INFINITY;
  readonly #stopOnError: boolean;
  readonly #isAvailable: (partition: number) => boolean;

  /**
   * Creates the state of a topic without records.
   * @param isAvailable tells whether a partition appears writable.
   */
  constructor(
    name: string,
    metadata: TopicMetadata | undefined,
    lines: SendLines,
    sticky: StickyPartition,
    isAvailable: (partition: number) => boolean,
  ) {
    this.name = name;
    this.metadata = metadata;
    this.placedBy = metadata;
    this.line = new SendLine(this, lines);
    this.sticky = sticky;
    this.#stopOnError = lines.options.stopOnError;
    this.#isAvailable = isAvailable;
  }

  /**
   * Whether the producer could drop this topic's state: no record is pending, and it has nothing to remember but
   * sequence numbers.
   */
  get isIdle(): boolean {
    if (this.pinnedId !== undefined || this.stoppedBy !== undefined) return false;
    return this.line.isEmpty && !this.queues.some((queue) => queue?.isActive || queue?.isStopped);
  }

  hasPartition(partition: number): boolean {
    return partition < (this.placedBy?.partitions.length ?? 0);
  }

  /**
   * Chooses a record's partition.
   * @returns undefined if the topic or the requested partition is unknown.
   */
  partitionOf({ partition, key, value }: OutgoingRecord): number | undefined {
    if (this.metadata === undefined) return undefined;
    const { partitions } = this.metadata;
    if (partition !== undefined) return partition < partitions.length ? partition : undefined;
    if (key !== null) return partitionOfKey(key, partitions.length);
    return this.sticky.choose(value === null ? 0 : value.length, partitions.length, this.#isAvailable);
  }

  /**
   * With `stopOnError`, fails the records from a failed call on. Does nothing without that option.
   * @param position the call's place in the call order. By default it follows all calls so far.
   */
  stop(failure: Failure, position: number = this.callCount): void {
    if (!this.#stopOnError || position >= this.#stoppedAt) return;
    this.stoppedBy = failure;
    this.#stoppedAt = position;
  }

  isStoppedAt(position: number): boolean {
    return position >= this.#stoppedAt;
  }
}

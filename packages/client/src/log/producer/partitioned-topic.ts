// A producer's view of one topic's partitions, and the choice of each record's partition.

import type { Failure } from "@varve/model";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import type { BatchQueue } from "./batch-queue.ts";
import type { OutgoingRecord } from "./outgoing-record.ts";
import { partitionOfKey, type StickyPartition } from "./partitioner.ts";

export class PartitionedTopic {
  readonly name: string;
  readonly queues: BatchQueue[] = [];
  readonly sticky: StickyPartition;
  metadata: TopicMetadata | undefined;
  /**
   * The topic metadata by which the queued records were assigned to partitions. Unlike `metadata`, it is kept when
   * the topic is deleted, so that a recreated topic's partition count can be compared with it.
   */
  placedBy: TopicMetadata | undefined;
  /** With `stopOnError`: the failure of a record that was in no batch yet. The records of later calls fail too. */
  stoppedBy: Failure | undefined;
  /** How many calls the producer has had for this topic. */
  callCount = 0;
  /** The position of the call whose failure is `stoppedBy`. */
  #stoppedAt = Number.POSITIVE_INFINITY;
  /**
   * By former partition count, oldest first: the partitions that still have records which were placed by key under
   * that count. Later records of their keys join them, so that they cannot overtake them.
   */
  readonly #formerHomes = new Map<number, Set<number>>();
  readonly #stopOnError: boolean;
  readonly #isAvailable: (partition: number) => boolean;

  /**
   * Creates the state of a topic without records.
   * @param isAvailable tells whether a partition appears writable.
   */
  constructor(
    name: string,
    metadata: TopicMetadata | undefined,
    stopOnError: boolean,
    sticky: StickyPartition,
    isAvailable: (partition: number) => boolean,
  ) {
    this.name = name;
    this.metadata = metadata;
    this.placedBy = metadata;
    this.sticky = sticky;
    this.#stopOnError = stopOnError;
    this.#isAvailable = isAvailable;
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
    if (key !== null) return this.#formerHomeOf(key) ?? partitionOfKey(key, partitions.length);
    return this.sticky.choose(value === null ? 0 : value.length, partitions.length, this.#isAvailable);
  }

  /** Keeps the keys of each partition with unsettled keyed records there, after the topic has grown. */
  holdKeys(formerCount: number): void {
    // With `stopOnError`, the keys of a stopped partition must go on failing.
    const held = this.queues.filter((queue) => queue?.hasKeyedBatch || queue?.isStopped);
    for (const queue of held) queue.isOutgrown = true;
    if (held.length > 0) this.#formerHomes.set(formerCount, new Set(held.map(({ partition }) => partition)));
  }

  /** Lets the keys that `holdKeys` kept in a partition follow the current count. */
  releaseKeys(partition: number): void {
    for (const [count, partitions] of this.#formerHomes)
      if (partitions.delete(partition) && partitions.size === 0) this.#formerHomes.delete(count);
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

  #formerHomeOf(key: Uint8Array | string): number | undefined {
    if (this.#formerHomes.size === 0) return undefined;
    for (const [count, partitions] of this.#formerHomes) {
      const partition = partitionOfKey(key, count);
      if (partitions.has(partition)) return partition;
    }
    return undefined;
  }
}

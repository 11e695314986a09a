// Collects records into per-partition batches and accounts for buffer memory. A record that cannot go into a batch
// yet waits in send-line.ts.

import { ClusterError, type Failure, type TopicId, validateTopicName } from "@varve/model";
import type { Entropy } from "@varve/runtime";
import type { DeliveryError } from "../../base/errors/errors.ts";
import type { Brokers } from "../../connection/brokers/brokers.ts";
import { BatchQueue } from "./batch-queue.ts";
import { FlushTracker } from "./flush-tracker.ts";
import { IdleTopics, producerTopicsMax } from "./idle-topics.ts";
import type { OutgoingRecord } from "./outgoing-record.ts";
import { StickyPartition } from "./partitioner.ts";
import type { PendingBatch } from "./pending-batch.ts";
import { ProducerTopic } from "./producer-topic.ts";
import type { QueueOptions, QueueOwner } from "./queue-owner.ts";
import { type LineOptions, type LineOwner, type RecordBuffer, SendLines } from "./send-lines.ts";
import type { PartitionName } from "./settlement.ts";
import { TopicUpdates, type UpdateOwner } from "./topic-updates.ts";
import type { TransactionLink } from "./transaction-link.ts";

export interface AccumulatorOptions extends LineOptions {
  readonly entropy: Entropy;
  readonly brokers: Brokers;
  readonly batchBytes: number;
  readonly queue: QueueOptions;
  readonly transaction: TransactionLink | undefined;
}

export interface AccumulatorOwner extends UpdateOwner, LineOwner {
  /** Whether the stream to this broker was lost and it has not responded since. */
  isDisconnected(address: string): boolean;
  /** Called when the producer has dropped its state for an idle topic, to save memory. */
  forgotten(topicName: string): void;
  /** Called when a batch has been acknowledged. */
  stored(): void;
  /** Called with an error that ends the whole producer. */
  failed(failure: Failure): void;
}

export interface Destination {
  readonly topicId: TopicId;
  readonly leader: string;
  readonly leaderEpoch: number;
  readonly partitionCount: number;
}

export class Accumulator implements QueueOwner, RecordBuffer {
  readonly flushes: FlushTracker = new FlushTracker();
  readonly lines: SendLines;
  stuckBytes = 0;
  readonly #options: AccumulatorOptions;
  readonly #owner: AccumulatorOwner;
  readonly #topics = new Map<string, ProducerTopic>();
  readonly #updates: TopicUpdates;
  readonly #idleTopics: IdleTopics;
  #usedBytes = 0;

  constructor(options: AccumulatorOptions, owner: AccumulatorOwner) {
    this.#options = options;
    this.#owner = owner;
    this.lines = new SendLines(options, this, owner);
    this.#updates = new TopicUpdates(options, this.#topics, this, owner);
    this.#idleTopics = new IdleTopics(options.clock, this.#topics, options.transaction, (name) =>
      owner.forgotten(name),
    );
  }

  get firstEpoch(): number {
    return this.#idleTopics.firstEpoch;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /**
   * Returns the producer's state for a topic, which it creates if needed.
   * @throws {ClusterError} INVALID_TOPIC_EXCEPTION; POLICY_VIOLATION if the producer has too many topics.
   */
  topic(name: string): ProducerTopic {
    return this.#topics.get(name) ?? this.#newTopic(name);
  }

  /**
   * Ties a topic name to `topicId`, so that its records fail rather than go to a recreated topic of that name.
   * @returns false if this producer has used the name without that id, or should be replaced because it keeps too
   * many or unused topics.
   * @throws {ClusterError} INVALID_TOPIC_EXCEPTION; POLICY_VIOLATION if the producer has too many topics.
   */
  pin(topicName: string, topicId: TopicId): boolean {
    const known = this.#topics.get(topicName);
    if (known !== undefined) return known.pinnedId === topicId;
    if (this.#idleTopics.needsReplacement) return false;
    const topic = this.#newTopic(topicName);
    topic.pinnedId = topicId;
    if (topic.metadata?.topicId !== topicId) topic.metadata = topic.placedBy = undefined;
    return true;
  }

  /** Where a partition's batches must be sent. Undefined if the partition has no known leader. */
  destinationOf(queue: BatchQueue): Destination | undefined {
    const metadata = this.#topics.get(queue.topic)?.metadata;
    const partition = metadata?.partitions[queue.partition];
    if (metadata === undefined || partition?.leader === undefined) return undefined;
    const leader = this.#options.brokers.addressOf(partition.leader);
    if (leader === undefined) return undefined;
    const { topicId, partitions } = metadata;
    return { topicId, leader, leaderEpoch: partition.leaderEpoch, partitionCount: partitions.length };
  }

  /** See {@link TopicUpdates.placeOutgrown}. */
  placeOutgrown(queue: BatchQueue): void {
    this.#updates.placeOutgrown(queue);
  }

  /**
   * Makes the sender check every partition that has unacknowledged batches, so that a flush sends them without
   * lingering.
   */
  wakeAll(): void {
    for (const queue of this.#queues()) if (queue.isActive) this.#owner.ready(queue);
  }

  /** Fails every record that is not acknowledged yet, and stops following the metadata. */
  close(error: ClusterError): void {
    this.lines.close(error);
    for (const queue of this.#queues()) queue.failAll(error);
    this.#updates.close();
  }

  append(
    topic: ProducerTopic,
    partition: number,
    record: OutgoingRecord,
    generation: number,
    deadlineMs: number | undefined,
  ): void {
    topic.queues[partition] ??= new BatchQueue(topic.name, partition, this.#options.queue, this);
    const queue = topic.queues[partition];
    const last = queue.lastBatch;
    if (record.whole === undefined) queue.append(record, generation, deadlineMs);
    else queue.appendWhole(record, record.whole, generation, deadlineMs);
    const batch = queue.lastBatch!;
    if (record.inDoubtTopicIds !== undefined)
      batch.inDoubtTopicIds = [...new Set([...(batch.inDoubtTopicIds ?? []), ...record.inDoubtTopicIds])];
    if (batch !== last) {
      if (topic.metadata !== undefined) this.#options.metadata.refreshIfExpired(topic.metadata);
      this.flushes.enter(generation);
      this.#owner.ready(queue);
    } else if (generation < batch.generation) batch.generation = this.flushes.join(batch.generation, generation);
  }

  charged(bytes: number): void {
    this.#usedBytes += bytes;
    if (bytes < 0) this.lines.released();
  }

  split(batch: PendingBatch, parts: readonly PendingBatch[]): void {
    for (const { chargedBytes, generation } of parts) {
      this.#usedBytes += chargedBytes;
      this.flushes.enter(generation);
    }
    this.#usedBytes -= batch.chargedBytes;
    this.flushes.leave(batch.generation);
  }

  settled(batch: PendingBatch, error: DeliveryError | undefined): void {
    if (error === undefined) this.#owner.stored();
    this.#usedBytes -= batch.chargedBytes;
    batch.chargedBytes = 0;
    this.flushes.leave(batch.generation);
    if (error !== undefined && batch.noCallbackCount > 0) this.#owner.unreported(error);
    this.lines.released();
  }

  leaderSuspected({ topic, partition }: PartitionName): void {
    this.#topics.get(topic)?.sticky.leave(partition);
  }

  failed(failure: Failure): void {
    this.#owner.failed(failure);
  }

  retryCauseOf(topic: string): Failure | undefined {
    return this.#topics.get(topic)?.queues.find((queue) => queue?.lastFailure !== undefined)?.lastFailure;
  }

  *#queues(): Generator<BatchQueue> {
    for (const { queues } of this.#topics.values()) for (const queue of queues) if (queue !== undefined) yield queue;
  }

  #newTopic(name: string): ProducerTopic {
    validateTopicName(name);
    const { entropy, batchBytes, metadata } = this.#options;
    if (this.#topics.size >= producerTopicsMax && this.#usedBytes === 0) this.#idleTopics.sweep();
    const isFull = this.#topics.size >= producerTopicsMax;
    this.#idleTopics.noteNewTopic(isFull);
    if (isFull) {
      throw new ClusterError(
        "POLICY_VIOLATION",
        `topic ${name}: one producer writes to ${producerTopicsMax} topics at most at a time; flush it, or use another`,
      );
    }
    const known = metadata.get(name);
    const topic: ProducerTopic = new ProducerTopic(
      name,
      known?.kind === "known" ? known : undefined,
      this.lines,
      new StickyPartition(entropy, batchBytes),
      (partition) => this.#isAvailable(topic, partition),
    );
    this.#topics.set(name, topic);
    return topic;
  }

  #isAvailable({ metadata, queues }: ProducerTopic, partition: number): boolean {
    const leader = metadata?.partitions[partition]?.leader;
    const address = leader === undefined ? undefined : this.#options.brokers.addressOf(leader);
    const queue = queues[partition];
    const isStuck = queue !== undefined && (queue.isLeaderSuspect || queue.isStuck);
    return address !== undefined && !isStuck && !this.#owner.isDisconnected(address);
  }
}

// Collects records into per-partition batches and accounts for buffer memory. A record whose topic
// or partition is unknown is left to record-placer.ts.

import { ClusterError, type Failure, type TopicId, validateTopicName } from "@varve/model";
import { type HeaderList, type RecordField, recordBytesBound } from "@varve/record";
import type { Entropy } from "@varve/runtime";
import type { DeliveryError } from "../../base/errors/errors.ts";
import {
  checkedHeaders,
  checkFields,
  checkNumbers,
  copyOf,
  type ProducerRecord,
} from "../../base/records/producer-record.ts";
import type { Settled } from "../../base/records/receipt.ts";
import type { Brokers } from "../../connection/brokers/brokers.ts";
import { BatchQueue } from "./batch-queue.ts";
import { ticketOf } from "./batch-records.ts";
import { FlushTracker } from "./flush-tracker.ts";
import { IdleTopics, producerTopicsMax } from "./idle-topics.ts";
import { StickyPartition } from "./partitioner.ts";
import type { PendingBatch } from "./pending-batch.ts";
import { ProducerTopic } from "./producer-topic.ts";
import type { QueueOwner } from "./queue-owner.ts";
import { type PlacerOptions, type PlacerOwner, type RecordBuffer, RecordPlacer } from "./record-placer.ts";
import { type PartitionName, skippedError } from "./settlement.ts";
import type { TransactionLink } from "./transaction-link.ts";
import type { WholeBatch } from "./whole-batch.ts";

export interface AccumulatorOptions extends PlacerOptions {
  readonly entropy: Entropy;
  readonly brokers: Brokers;
  readonly bufferBytes: number;
  readonly batchBytes: number;
  readonly transaction: TransactionLink | undefined;
}

export interface AccumulatorOwner extends PlacerOwner {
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
}

export class Accumulator implements QueueOwner, RecordBuffer {
  readonly flushes: FlushTracker = new FlushTracker();
  readonly #options: AccumulatorOptions;
  readonly #owner: AccumulatorOwner;
  readonly #topics = new Map<string, ProducerTopic>();
  readonly #placer: RecordPlacer;
  readonly #idleTopics: IdleTopics;
  #usedBytes = 0;

  constructor(options: AccumulatorOptions, owner: AccumulatorOwner) {
    this.#options = options;
    this.#owner = owner;
    this.#placer = new RecordPlacer(options, this.#topics, this, owner);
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

  get hasSpace(): boolean {
    return this.#usedBytes < this.#options.bufferBytes;
  }

  /**
   * Adds a record to its partition's batch, even if the buffer is full. Without metadata for its partition, the
   * record waits for a lookup.
   * @param generation the flush counter's value at the `send` or `post` call, which decides which flushes wait for
   * the record.
   * @param deadlineMs the record's delivery deadline, if it has already waited for buffer space.
   * @throws {ClusterError} INVALID_RECORD, INVALID_TOPIC_EXCEPTION, MESSAGE_TOO_LARGE, INVALID_TIMESTAMP,
   * POLICY_VIOLATION. The record is then not added.
   */
  add(
    topicName: string,
    record: ProducerRecord,
    settled: Settled | undefined,
    generation: number,
    deadlineMs?: number,
  ): void {
    const topic = this.#topics.get(topicName) ?? this.#newTopic(topicName);
    const { key = null, value } = record;
    checkFields(key, value);
    checkNumbers(record);
    const headers = record.headers === undefined ? undefined : checkedHeaders(record.headers);
    const timestamp = record.timestamp ?? this.#options.clock.wallMs();
    if (topic.stoppedBy !== undefined) throw skippedError(topicName, undefined, topic.stoppedBy);
    const ticket = ticketOf(topic.recordCount++, record.partition !== undefined);
    const mustWait = this.#options.queue.stopOnError && topic.held.length > 0;
    const partition = mustWait ? undefined : topic.partitionOf(record.partition, key, value);
    if (partition === undefined)
      this.#hold(topic, copyOf(record), headers, timestamp, settled, generation, deadlineMs, ticket);
    else this.append(topic, partition, timestamp, key, value, headers, settled, generation, deadlineMs, ticket);
  }

  /**
   * Adds records that must get consecutive offsets to a single batch of the partition, even if the buffer is full.
   * `settled` gets the first record's receipt.
   */
  addWhole(topicName: string, partition: number, whole: WholeBatch, settled: Settled, generation: number): void {
    const topic = this.#topics.get(topicName) ?? this.#newTopic(topicName);
    const timestamp = this.#options.clock.wallMs();
    const ticket = ticketOf(topic.recordCount++, true);
    const mustWait = this.#options.queue.stopOnError && topic.held.length > 0;
    if (mustWait || topic.partitionOf(partition, null, null) === undefined)
      this.#hold(
        topic,
        { value: null, partition },
        undefined,
        timestamp,
        settled,
        generation,
        undefined,
        ticket,
        whole,
      );
    else this.appendWhole(topic, partition, timestamp, whole, settled, generation, undefined, ticket);
  }

  appendWhole(
    topic: ProducerTopic,
    partition: number,
    timestamp: number,
    { records, bytes }: WholeBatch,
    settled: Settled | undefined,
    generation: number,
    deadlineMs: number | undefined,
    ticket: number,
  ): void {
    topic.queues[partition] ??= new BatchQueue(topic.name, partition, this.#options.queue, this);
    topic.queues[partition].keepWhole(records.length, bytes, () => {
      for (const [at, { key, value, headers }] of records.entries()) {
        // The first record reports a failure for all. Without a callback, the others would fail the next `flush`.
        const callback = at === 0 ? settled : settled && ignoreOutcome;
        this.append(topic, partition, timestamp, key, value, headers, callback, generation, deadlineMs, ticket);
      }
    });
  }

  /**
   * With `stopOnError`, makes the producer reject all later records for the topic, because one has failed with
   * `failure`. Does nothing without that option.
   */
  stop(topicName: string, failure: Failure): void {
    if (!this.#options.queue.stopOnError) return;
    const topic = this.#topics.get(topicName);
    if (topic !== undefined) topic.stoppedBy ??= failure;
  }

  /**
   * Creates the producer's state for a topic before a record starts to wait outside the buffer. If that record
   * fails, `stopOnError` can then stop the topic.
   * @throws {ClusterError} INVALID_TOPIC_EXCEPTION; POLICY_VIOLATION if the producer has too many topics.
   */
  register(topicName: string): void {
    const topic = this.#topics.get(topicName) ?? this.#newTopic(topicName);
    topic.mayBeStopped = this.#options.queue.stopOnError;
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
    return leader === undefined ? undefined : { topicId: metadata.topicId, leader, leaderEpoch: partition.leaderEpoch };
  }

  /**
   * Makes the sender check every partition that has unacknowledged batches, so that a flush sends them without
   * lingering.
   */
  wakeAll(): void {
    for (const queue of this.#queues()) if (queue.isActive) this.#owner.ready(queue);
  }

  /**
   * Fails the records that have timed out waiting for metadata.
   * @returns the next deadline, if any.
   */
  expireHeld(nowMs: number): number | undefined {
    return this.#placer.expireHeld(nowMs);
  }

  /** Fails every record that is not acknowledged yet, whether it is in a batch or waiting for metadata. */
  failAll(failure: Failure): void {
    for (const queue of this.#queues()) queue.failAll(failure);
    this.#placer.failAllHeld(failure);
  }

  close(): void {
    this.#placer.close();
  }

  append(
    topic: ProducerTopic,
    partition: number,
    timestamp: number,
    key: RecordField,
    value: RecordField,
    headers: HeaderList | undefined,
    settled: Settled | undefined,
    generation: number,
    deadlineMs: number | undefined,
    ticket: number,
  ): void {
    let queue = topic.queues[partition];
    if (queue === undefined) {
      queue = new BatchQueue(topic.name, partition, this.#options.queue, this);
      topic.queues[partition] = queue;
    }
    if (queue.append(generation, timestamp, key, value, headers, settled, deadlineMs, ticket)) {
      if (topic.metadata !== undefined) this.#options.metadata.refreshIfExpired(topic.metadata);
      this.flushes.enter(generation);
      this.#owner.ready(queue);
      return;
    }
    const batch = queue.lastBatch!;
    if (generation < batch.generation) batch.generation = this.flushes.join(batch.generation, generation);
  }

  chargeHeld(bytes: number): void {
    this.#usedBytes += bytes;
  }

  charged(bytes: number): void {
    this.#usedBytes += bytes;
    if (bytes < 0) this.#owner.released();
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
    if (error !== undefined && batch.noCallbackCount > 0) this.#owner.unreported(error, batch.noCallbackCount);
    this.#owner.released();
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
      new StickyPartition(entropy, batchBytes),
      (partition) => this.#isAvailable(topic, partition),
    );
    this.#topics.set(name, topic);
    return topic;
  }

  #isAvailable({ metadata, queues }: ProducerTopic, partition: number): boolean {
    const leader = metadata?.partitions[partition]?.leader;
    const address = leader === undefined ? undefined : this.#options.brokers.addressOf(leader);
    return address !== undefined && queues[partition]?.isLeaderSuspect !== true && !this.#owner.isDisconnected(address);
  }

  #hold(
    topic: ProducerTopic,
    record: ProducerRecord,
    headers: HeaderList | undefined,
    timestamp: number,
    settled: Settled | undefined,
    generation: number,
    deadlineMs: number | undefined,
    ticket: number,
    whole?: WholeBatch,
  ): void {
    const bytes = whole?.bytes ?? recordBytesBound(record.key ?? null, record.value, headers);
    const sinceMs = this.#options.clock.monotonicMs();
    const dueMs = deadlineMs ?? sinceMs + this.#options.deliveryTimeoutMs;
    topic.held.push({ record, whole, timestamp, settled, generation, bytes, sinceMs, deadlineMs: dueMs, ticket });
    this.flushes.enter(generation);
    this.#usedBytes += bytes;
    if (topic.held.length === 1) void this.#options.metadata.refresh(topic.name);
  }
}

function ignoreOutcome(): void {}

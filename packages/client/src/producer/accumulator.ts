// Collects records into per-partition batches and accounts for buffer memory. Records whose topic
// or partition is unknown are held until metadata arrives.

import { ClusterError, type Failure, type TopicId, validateTopicName } from "@varve/model";
import { type HeaderList, type RecordField, recordBytesBound } from "@varve/record";
import type { Clock, Entropy } from "@varve/runtime";
import { isAccessError } from "@varve/transport-grpc";
import type { DeliveryError } from "../errors/errors.ts";
import type { MetadataCache } from "../metadata/metadata-cache.ts";
import type { TopicMetadata } from "../metadata/topic-metadata.ts";
import { type Brokers, isTransient } from "../routing/brokers.ts";
import { BatchQueue } from "./batch-queue.ts";
import { ticketOf } from "./batch-records.ts";
import { FlushTracker } from "./flush-tracker.ts";
import { type HeldRecord, heldRecordsOf } from "./held-record.ts";
import { StickyPartition } from "./partitioner.ts";
import type { PendingBatch, Settled } from "./pending-batch.ts";
import { checkedHeaders, checkFields, checkNumbers, copyOf, type ProducerRecord } from "./producer-record.ts";
import { ProducerTopic } from "./producer-topic.ts";
import type { QueueOptions, QueueOwner } from "./queue-owner.ts";
import { type PartitionName, skippedError, unplacedError } from "./settlement.ts";

/** Bounds memory, since sequence numbers must be kept for every topic ever written. */
const producerTopicsMax = 10_000;

export interface AccumulatorOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly brokers: Brokers;
  readonly metadata: MetadataCache;
  readonly bufferBytes: number;
  readonly batchBytes: number;
  readonly deliveryTimeoutMs: number;
  /** How long to wait for an unknown partition to appear. */
  readonly unknownTopicMs: number;
  readonly queue: QueueOptions;
}

export interface AccumulatorOwner {
  /** The queue may have a batch to send. */
  ready(queue: BatchQueue): void;
  /** The partition's leader or leader epoch changed. */
  leaderChanged(queue: BatchQueue): void;
  /** Whether the stream to this broker was lost and it has not responded since. */
  isDisconnected(address: string): boolean;
  /** A batch was acknowledged. */
  stored(): void;
  /** Buffer space was freed. */
  released(): void;
  /** Records posted without a callback have failed. */
  unreported(error: DeliveryError, recordCount: number): void;
  /** A fatal error. */
  failed(failure: Failure): void;
}

export interface Destination {
  readonly topicId: TopicId;
  readonly leader: string;
  readonly leaderEpoch: number;
}

export class Accumulator implements QueueOwner {
  readonly flushes: FlushTracker = new FlushTracker();
  readonly #options: AccumulatorOptions;
  readonly #owner: AccumulatorOwner;
  readonly #topics = new Map<string, ProducerTopic>();
  readonly #stopListening: readonly (() => void)[];
  #usedBytes = 0;

  constructor(options: AccumulatorOptions, owner: AccumulatorOwner) {
    this.#options = options;
    this.#owner = owner;
    this.#stopListening = [
      options.metadata.onLookUp((names) => {
        for (const name of names) this.#onMetadata(name);
      }),
      options.metadata.onInvalidate((name) => {
        const topic = this.#topics.get(name);
        if (topic !== undefined) topic.metadata = undefined;
      }),
    ];
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get hasSpace(): boolean {
    return this.#usedBytes < this.#options.bufferBytes;
  }

  /**
   * Adds a record, even if the buffer is full.
   * @param generation the flush generation of the `send` or `post` call.
   * @param deadlineMs set if the record has already waited for buffer space.
   * @throws {ClusterError} INVALID_RECORD, INVALID_TOPIC_EXCEPTION, MESSAGE_TOO_LARGE,
   * INVALID_TIMESTAMP, POLICY_VIOLATION. The record is then not added.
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
    else this.#append(topic, partition, timestamp, key, value, headers, settled, generation, deadlineMs, ticket);
  }

  /** Reports a rejected record. With `stopOnError`, later records for its topic are rejected too. */
  stop(topicName: string, failure: Failure): void {
    if (!this.#options.queue.stopOnError) return;
    const topic = this.#topics.get(topicName);
    if (topic !== undefined) topic.stoppedBy ??= failure;
  }

  /** Makes the topic known to `stop` before any of its records is taken. @throws as `add`. */
  register(topicName: string): void {
    if (!this.#topics.has(topicName)) this.#newTopic(topicName);
  }

  /** See `Producer.pin`. @throws as `add`. */
  pin(topicName: string, topicId: TopicId): boolean {
    const known = this.#topics.get(topicName);
    if (known !== undefined) return known.pinnedId === topicId;
    const topic = this.#newTopic(topicName);
    topic.pinnedId = topicId;
    if (topic.metadata?.topicId !== topicId) topic.metadata = topic.placedBy = undefined;
    return true;
  }

  /** @returns undefined if the partition has no known leader. */
  destinationOf(queue: BatchQueue): Destination | undefined {
    const metadata = this.#topics.get(queue.topic)?.metadata;
    const partition = metadata?.partitions[queue.partition];
    if (metadata === undefined || partition?.leader === undefined) return undefined;
    const leader = this.#options.brokers.addressOf(partition.leader);
    return leader === undefined ? undefined : { topicId: metadata.topicId, leader, leaderEpoch: partition.leaderEpoch };
  }

  /** Wakes every non-empty queue, for a flush. */
  wakeAll(): void {
    for (const queue of this.#queues()) if (queue.isActive) this.#owner.ready(queue);
  }

  /**
   * Fails records that timed out waiting for metadata.
   * @returns the next deadline, if any.
   */
  expireHeld(nowMs: number): number | undefined {
    let nextMs: number | undefined;
    for (const topic of this.#topics.values()) {
      const late = topic.held.filter(({ deadlineMs }) => deadlineMs <= nowMs);
      if (late.length > 0) {
        const why = this.#options.metadata.lastError;
        const last =
          why instanceof ClusterError ? `; the last metadata lookup failed with ${why.code}: ${why.message}` : "";
        topic.held = topic.held.filter(({ deadlineMs }) => deadlineMs > nowMs);
        const what = topic.metadata === undefined ? "topic" : "a partition of topic";
        const message = `${what} ${topic.name} was not found in ${this.#options.deliveryTimeoutMs} ms${last}`;
        this.#failHeld(topic, late, { code: "REQUEST_TIMED_OUT", message });
        if (topic.stoppedBy !== undefined)
          this.#failHeld(topic, topic.held.splice(0), skippedError(topic.name, undefined, topic.stoppedBy));
      }
      const first = topic.held[0];
      if (first !== undefined && (nextMs === undefined || first.deadlineMs < nextMs)) nextMs = first.deadlineMs;
    }
    return nextMs;
  }

  /** Fails every unsettled record. */
  failAll(failure: Failure): void {
    for (const queue of this.#queues()) queue.failAll(failure);
    for (const topic of this.#topics.values()) this.#failHeld(topic, topic.held.splice(0), failure);
  }

  close(): void {
    for (const stop of this.#stopListening) stop();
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
    if (this.#topics.size >= producerTopicsMax) {
      throw new ClusterError(
        "POLICY_VIOLATION",
        `topic ${name}: one producer writes to ${producerTopicsMax} topics at most`,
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

  #append(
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

  #hold(
    topic: ProducerTopic,
    record: ProducerRecord,
    headers: HeaderList | undefined,
    timestamp: number,
    settled: Settled | undefined,
    generation: number,
    deadlineMs: number | undefined,
    ticket: number,
  ): void {
    const bytes = recordBytesBound(record.key ?? null, record.value, headers);
    const sinceMs = this.#options.clock.monotonicMs();
    const dueMs = deadlineMs ?? sinceMs + this.#options.deliveryTimeoutMs;
    topic.held.push({ record, timestamp, settled, generation, bytes, sinceMs, deadlineMs: dueMs, ticket });
    this.flushes.enter(generation);
    this.#usedBytes += bytes;
    if (topic.held.length === 1) void this.#options.metadata.refresh(topic.name);
  }

  #onMetadata(name: string): void {
    const topic = this.#topics.get(name);
    if (topic === undefined) return;
    const { metadata } = this.#options;
    const found = metadata.get(name);
    const { lastError } = metadata;
    if (isAccessError(lastError)) {
      this.#failHeld(topic, topic.held.splice(0), lastError);
      // These queues wait for a new leader, which the client cannot learn of.
      for (const queue of topic.queues)
        if (queue?.isLeaderSuspect && queue.inFlightSinceMs === undefined) queue.deny(lastError);
    } else if (found?.kind === "known" && found.topicId !== (topic.pinnedId ?? found.topicId)) {
      const failure: Failure = { code: "UNKNOWN_TOPIC_ID", message: `topic ${name} was deleted and created again` };
      topic.metadata = undefined;
      for (const queue of topic.queues) queue?.failAll(failure);
      this.#failHeld(topic, topic.held.splice(0), failure);
    } else if (found?.kind === "known") {
      const before = topic.placedBy;
      if (before?.topicId !== found.topicId && before?.partitions.length !== found.partitions.length)
        this.#repartition(topic, found);
      topic.metadata = found;
      topic.placedBy = found;
      this.#placeHeld(topic, found);
      this.#failRemovedPartitions(topic, found);
      this.#notifyLeaderChanges(topic.queues, before, found);
    } else if (found?.kind === "missing" && metadata.isGone(found)) {
      this.#failHeld(topic, topic.held.splice(0), found.failure);
      for (const queue of topic.queues) queue?.failAll(found.failure);
    } else if (lastError instanceof ClusterError && !isTransient(lastError)) {
      this.#failHeld(topic, topic.held.splice(0), lastError);
    }
    if (found?.kind === "missing") topic.metadata = undefined;
    const first = topic.held[0];
    if (first !== undefined) void metadata.refresh(name, this.#options.clock.monotonicMs() - first.sinceMs);
    for (const queue of topic.queues) if (queue?.isActive) this.#owner.ready(queue);
  }

  /** Takes the records of a recreated topic out of their batches, since keys now map to other partitions. */
  #repartition(topic: ProducerTopic, found: TopicMetadata): void {
    const { clock, queue: options } = this.#options;
    // Records that callbacks send in the meantime are held behind these.
    topic.metadata = undefined;
    const held: HeldRecord[] = [];
    for (const queue of topic.queues) {
      for (const batch of queue?.evict(clock.monotonicMs(), found.topicId) ?? []) {
        for (const record of heldRecordsOf(batch, queue.partition, options.compression)) {
          held.push(record);
          this.flushes.enter(record.generation);
          this.#usedBytes += record.bytes;
        }
        batch.release();
        this.split(batch, []);
      }
    }
    topic.held = held.concat(topic.held).sort((one, other) => one.ticket - other.ticket);
  }

  #notifyLeaderChanges(queues: readonly BatchQueue[], before: TopicMetadata | undefined, found: TopicMetadata): void {
    if (before === undefined || before.partitions === found.partitions) return;
    const isRecreated = before.topicId !== found.topicId;
    const nowMs = this.#options.clock.monotonicMs();
    for (const queue of queues) {
      if (queue === undefined) continue;
      const [was, is] = [before.partitions[queue.partition], found.partitions[queue.partition]];
      if (!isRecreated && was?.leaderEpoch === is?.leaderEpoch && was?.leader === is?.leader) continue;
      queue.leaderChanged(nowMs);
      this.#owner.leaderChanged(queue);
    }
  }

  #placeHeld(topic: ProducerTopic, { partitions }: TopicMetadata): void {
    const { clock, metadata, unknownTopicMs } = this.#options;
    const waitingSinceMs = clock.monotonicMs() - unknownTopicMs;
    // The partition may have just been added, and a failed lookup does not prove that it is
    // missing.
    const isAwaited = ({ record: { partition = 0 }, sinceMs }: HeldRecord) =>
      partition >= partitions.length && (sinceMs > waitingSinceMs || metadata.lastError !== undefined);
    const { stopOnError } = this.#options.queue;
    const held: HeldRecord[] = [];
    for (const one of topic.held.splice(0))
      (isAwaited(one) || (stopOnError && topic.held.length > 0) ? topic.held : held).push(one);
    let skipped: DeliveryError | undefined;
    for (const { record, timestamp, settled, generation, bytes, deadlineMs, inDoubtTopicIds, ticket } of held) {
      const { key = null, value } = record;
      const headers = record.headers && checkedHeaders(record.headers);
      this.#usedBytes -= bytes;
      try {
        if (skipped !== undefined) throw skipped;
        const partition = topic.partitionOf(record.partition, key, value);
        if (partition === undefined) throw noPartition(topic.name, record.partition);
        this.#append(topic, partition, timestamp, key, value, headers, settled, generation, deadlineMs, ticket);
        const batch = topic.queues[partition]!.lastBatch!;
        if (inDoubtTopicIds !== undefined)
          batch.inDoubtTopicIds = [...new Set([...(batch.inDoubtTopicIds ?? []), ...inDoubtTopicIds])];
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        if (stopOnError) skipped ??= skippedError(topic.name, undefined, error);
        this.#notifyFailed(topic.name, settled, error);
      } finally {
        this.flushes.leave(generation);
      }
    }
    if (skipped !== undefined) this.#failHeld(topic, topic.held.splice(0), skipped);
    if (held.length > 0) this.#owner.released();
  }

  /** The topic was recreated with fewer partitions. */
  #failRemovedPartitions(topic: ProducerTopic, found: TopicMetadata): void {
    for (const queue of topic.queues.slice(found.partitions.length)) {
      queue?.failAll(noPartition(topic.name, queue.partition));
    }
  }

  #failHeld(topic: ProducerTopic, held: readonly HeldRecord[], failure: Failure): void {
    for (const { settled, generation, bytes } of held) {
      this.#usedBytes -= bytes;
      this.#notifyFailed(topic.name, settled, failure);
      this.flushes.leave(generation);
    }
    if (held.length > 0) this.#owner.released();
  }

  #notifyFailed(topic: string, settled: Settled | undefined, failure: Failure): void {
    this.stop(topic, failure);
    const error = unplacedError(topic, failure);
    if (settled === undefined) this.#owner.unreported(error, 1);
    else settled(error, undefined);
  }
}

function noPartition(topic: string, partition: number | undefined): ClusterError {
  return new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} has no partition ${partition}`);
}

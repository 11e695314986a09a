// Applies metadata lookups to a producer's records. Held records get a partition, fail or time out,
// and queued ones follow their topic when it is recreated or changes leaders.

import { ClusterError, type Failure } from "@varve/model";
import type { HeaderList, RecordField } from "@varve/record";
import type { Clock } from "@varve/runtime";
import { isAccessError } from "@varve/transport-grpc";
import type { DeliveryError } from "../../base/errors/errors.ts";
import { checkedHeaders } from "../../base/records/producer-record.ts";
import type { Settled } from "../../base/records/receipt.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { MetadataCache } from "../../connection/metadata/metadata-cache.ts";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import type { BatchQueue } from "./batch-queue.ts";
import type { FlushTracker } from "./flush-tracker.ts";
import { type HeldRecord, heldRecordsOf } from "./held-record.ts";
import type { ProducerTopic } from "./producer-topic.ts";
import type { QueueOptions, QueueOwner } from "./queue-owner.ts";
import { skippedError, unplacedError } from "./settlement.ts";
import type { WholeBatch } from "./whole-batch.ts";

export interface PlacerOptions {
  readonly clock: Clock;
  readonly metadata: MetadataCache;
  readonly deliveryTimeoutMs: number;
  /** How long to wait for an unknown partition to appear. */
  readonly unknownTopicMs: number;
  readonly queue: QueueOptions;
}

export interface PlacerOwner {
  /** Called when a partition's queue of batches may have one to send. */
  ready(queue: BatchQueue): void;
  /** Called when the partition's leader or leader epoch has changed. */
  leaderChanged(queue: BatchQueue): void;
  /** Called when buffer space was freed. */
  released(): void;
  /** Called when records that were posted without a callback have failed. */
  unreported(error: DeliveryError, recordCount: number): void;
}

/**
 * The parts of a producer's buffer that are needed to add records which have waited for metadata, once their
 * partition is known.
 */
export interface RecordBuffer extends Pick<QueueOwner, "split"> {
  readonly flushes: FlushTracker;
  /** Appends an already validated record to a batch of the given partition. */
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
  ): void;
  /**
   * Appends already validated records that must get consecutive offsets to a single batch of the partition.
   * `settled` gets the first record's receipt.
   */
  appendWhole(
    topic: ProducerTopic,
    partition: number,
    timestamp: number,
    whole: WholeBatch,
    settled: Settled | undefined,
    generation: number,
    deadlineMs: number | undefined,
    ticket: number,
  ): void;
  /**
   * Adds `bytes`, which may be negative, to the buffer usage for records that wait outside any batch, as for
   * metadata. It does not wake sends that wait for space; the caller must do that.
   */
  chargeHeld(bytes: number): void;
  /**
   * With `stopOnError`, makes the producer reject all later records for the topic, because one has failed with
   * `failure`. Does nothing without that option.
   */
  stop(topicName: string, failure: Failure): void;
}

export class RecordPlacer {
  readonly #options: PlacerOptions;
  readonly #topics: ReadonlyMap<string, ProducerTopic>;
  readonly #buffer: RecordBuffer;
  readonly #owner: PlacerOwner;
  readonly #stopListening: readonly (() => void)[];

  constructor(
    options: PlacerOptions,
    topics: ReadonlyMap<string, ProducerTopic>,
    buffer: RecordBuffer,
    owner: PlacerOwner,
  ) {
    this.#options = options;
    this.#topics = topics;
    this.#buffer = buffer;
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

  failAllHeld(failure: Failure): void {
    for (const topic of this.#topics.values()) this.#failHeld(topic, topic.held.splice(0), failure);
  }

  close(): void {
    for (const stop of this.#stopListening) stop();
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
          this.#buffer.flushes.enter(record.generation);
          this.#buffer.chargeHeld(record.bytes);
        }
        batch.release();
        this.#buffer.split(batch, []);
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
    for (const { record, whole, timestamp, settled, generation, bytes, deadlineMs, inDoubtTopicIds, ticket } of held) {
      const { key = null, value } = record;
      const headers = record.headers && checkedHeaders(record.headers);
      this.#buffer.chargeHeld(-bytes);
      try {
        if (skipped !== undefined) throw skipped;
        const partition = topic.partitionOf(record.partition, key, value);
        if (partition === undefined) throw noPartition(topic.name, record.partition);
        if (whole !== undefined)
          this.#buffer.appendWhole(topic, partition, timestamp, whole, settled, generation, deadlineMs, ticket);
        else
          this.#buffer.append(
            topic,
            partition,
            timestamp,
            key,
            value,
            headers,
            settled,
            generation,
            deadlineMs,
            ticket,
          );
        const batch = topic.queues[partition]!.lastBatch!;
        if (inDoubtTopicIds !== undefined)
          batch.inDoubtTopicIds = [...new Set([...(batch.inDoubtTopicIds ?? []), ...inDoubtTopicIds])];
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        if (stopOnError) skipped ??= skippedError(topic.name, undefined, error);
        this.#notifyFailed(topic.name, settled, error);
      } finally {
        this.#buffer.flushes.leave(generation);
      }
    }
    if (skipped !== undefined) this.#failHeld(topic, topic.held.splice(0), skipped);
    if (held.length > 0) this.#owner.released();
  }

  /** Fails the batches of the partitions that are gone, after the topic was recreated with fewer. */
  #failRemovedPartitions(topic: ProducerTopic, found: TopicMetadata): void {
    for (const queue of topic.queues.slice(found.partitions.length)) {
      queue?.failAll(noPartition(topic.name, queue.partition));
    }
  }

  #failHeld(topic: ProducerTopic, held: readonly HeldRecord[], failure: Failure): void {
    for (const { settled, generation, bytes } of held) {
      this.#buffer.chargeHeld(-bytes);
      this.#notifyFailed(topic.name, settled, failure);
      this.#buffer.flushes.leave(generation);
    }
    if (held.length > 0) this.#owner.released();
  }

  #notifyFailed(topic: string, settled: Settled | undefined, failure: Failure): void {
    this.#buffer.stop(topic, failure);
    const error = unplacedError(topic, failure);
    if (settled === undefined) this.#owner.unreported(error, 1);
    else settled(error, undefined);
  }
}

function noPartition(topic: string, partition: number | undefined): ClusterError {
  return new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} has no partition ${partition}`);
}

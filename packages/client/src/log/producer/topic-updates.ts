// Applies metadata lookups to a producer's topics. Waiting records proceed or fail, and batches follow their topic
// when it grows, is recreated or changes leaders.

import { ClusterError, type Failure } from "@varve/model";
import { isAccessError } from "@varve/transport-grpc";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import type { BatchQueue } from "./batch-queue.ts";
import { noPartition } from "./list-checks.ts";
import { outgoingRecordsOf } from "./outgoing-record.ts";
import type { PendingBatch } from "./pending-batch.ts";
import type { ProducerTopic } from "./producer-topic.ts";
import type { QueueOwner } from "./queue-owner.ts";
import { SendCall } from "./send-call.ts";
import type { LineOptions } from "./send-lines.ts";

export interface UpdateOwner {
  /** Called when a partition's queue of batches may have one to send. */
  ready(queue: BatchQueue): void;
  /** Called when the partition's leader or leader epoch has changed. */
  leaderChanged(queue: BatchQueue): void;
}

interface EvictedBatch {
  readonly batch: PendingBatch;
  readonly partition: number;
}

export class TopicUpdates {
  readonly #options: LineOptions;
  readonly #topics: ReadonlyMap<string, ProducerTopic>;
  readonly #buffer: Pick<QueueOwner, "split">;
  readonly #owner: UpdateOwner;
  readonly #stopListening: readonly (() => void)[];

  constructor(
    options: LineOptions,
    topics: ReadonlyMap<string, ProducerTopic>,
    buffer: Pick<QueueOwner, "split">,
    owner: UpdateOwner,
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

  close(): void {
    for (const stop of this.#stopListening) stop();
  }

  /** Places the records of a queue that `isOutgrown` under the current count, if none of them is in doubt any more. */
  placeOutgrown(queue: BatchQueue): void {
    const topic = this.#topics.get(queue.topic);
    const batches = topic?.metadata && queue.evictOutgrown();
    if (topic === undefined || batches === undefined) return;
    const { partition } = queue;
    if (!queue.isStopped) topic.releaseKeys(partition);
    const evicted = batches.map((batch) => ({ batch, partition }));
    this.#placeAgain(topic, evicted, partition);
  }

  #onMetadata(name: string): void {
    const topic = this.#topics.get(name);
    if (topic === undefined) return;
    const { metadata } = this.#options;
    const found = metadata.get(name);
    const { lastError } = metadata;
    if (found?.kind === "missing") topic.metadata = undefined;
    if (isAccessError(lastError)) {
      topic.line.failUnplaced(lastError);
      // These queues wait for a new leader, which the client cannot learn of.
      for (const queue of topic.queues)
        if (queue?.isLeaderSuspect && queue.inFlightSinceMs === undefined) queue.deny(lastError);
    } else if (found?.kind === "known" && found.topicId !== (topic.pinnedId ?? found.topicId)) {
      topic.metadata = undefined;
      failAll(topic, { code: "UNKNOWN_TOPIC_ID", message: `topic ${name} was deleted and created again` });
    } else if (found?.kind === "known") {
      this.#follow(topic, found);
    } else if (found?.kind === "missing" && metadata.isGone(found)) {
      failAll(topic, found.failure);
    } else if (lastError instanceof ClusterError && !isTransient(lastError)) {
      topic.line.failUnplaced(lastError);
    }
    topic.line.lookedUp();
    for (const queue of topic.queues) if (queue?.isActive) this.#owner.ready(queue);
  }

  #follow(topic: ProducerTopic, found: TopicMetadata): void {
    const before = topic.placedBy;
    const [formerCount, count] = [before?.partitions.length ?? 0, found.partitions.length];
    const isSame = before?.topicId === found.topicId;
    if (isSame && count < formerCount) {
      // A topic never loses partitions, so the response is from before a growth.
      topic.metadata = before;
      return;
    }
    if (!isSame && count !== formerCount) this.#repartition(topic, found);
    topic.metadata = topic.placedBy = found;
    if (isSame && count > formerCount) {
      topic.holdKeys(formerCount);
      topic.line.placeAgain([]);
    }
    // The topic was recreated with fewer partitions.
    for (const queue of topic.queues.slice(count)) queue?.failAll(noPartition(topic.name, queue.partition));
    this.#notifyLeaderChanges(topic.queues, before, found);
  }

  /** Takes the records of a recreated topic out of their batches, since keys now map to other partitions. */
  #repartition(topic: ProducerTopic, found: TopicMetadata): void {
    const nowMs = this.#options.clock.monotonicMs();
    // Records that callbacks send in the meantime wait behind these.
    topic.metadata = undefined;
    const evicted = topic.queues.flatMap((queue) => {
      topic.releaseKeys(queue.partition);
      return queue.evict(nowMs, found.topicId).map((batch) => ({ batch, partition: queue.partition }));
    });
    topic.metadata = topic.placedBy = found;
    this.#placeAgain(topic, evicted);
  }

  /** @param only as in `SendLine.placeAgain`. */
  #placeAgain(topic: ProducerTopic, evicted: readonly EvictedBatch[], only?: number): void {
    const calls = evicted.map(({ batch, partition }) => {
      // They were accepted before any failure that may have stopped the topic.
      const call = new SendCall(-1, batch.generation, batch.createdMs, batch.deadlineMs);
      call.records = outgoingRecordsOf(batch, partition, this.#options.compression);
      call.isBuffered = true;
      return call;
    });
    topic.line.placeAgain(calls, only);
    for (const { batch } of evicted) {
      batch.release();
      this.#buffer.split(batch, []);
    }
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
}

function failAll({ line, queues }: ProducerTopic, failure: Failure): void {
  for (const queue of queues) queue?.failAll(failure);
  line.failPlaced(failure);
  line.failUnplaced(failure);
}

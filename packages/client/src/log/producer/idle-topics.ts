// Forgets a producer's idle topics once it has many, or after days. Their sequence numbers are lost, so
// every partition that is written afterwards for the first time starts in a higher producer epoch.

import type { Clock } from "@varve/runtime";
import { producerEpochMax, type SequenceRun } from "./idempotence.ts";
import type { ProducerTopic } from "./producer-topic.ts";
import type { TransactionLink } from "./transaction-link.ts";

/**
 * Once a producer has this many topics, it drops its state for all that are idle. With fewer, it drops only topics
 * that have had no record since the previous cleanup, normally a day or more earlier.
 */
export const rememberedTopicsMax = 10_000;
/**
 * The most topics for which one producer keeps state at a time; a record for a further topic is rejected. This
 * bounds memory when topics cannot be dropped as idle.
 */
export const producerTopicsMax: number = 2 * rememberedTopicsMax;
/**
 * A producer with very many topics drops its state for the idle ones after this many new topics. Each such cleanup
 * visits every topic, and uses up a producer epoch.
 */
const newTopicsPerSweep = 1_000;
/**
 * The least time between a producer's routine cleanups of unused topics. A topic that gets no record from one
 * cleanup to the next has its state dropped.
 */
const sweepIntervalMs = 86_400_000;
/**
 * The highest producer epoch that may be reached by dropping idle topics, whose partitions must later restart in a
 * higher epoch. The upper half of the epochs is left for each partition's own retries.
 */
const forgottenEpochMax = producerEpochMax >> 1;

export class IdleTopics {
  /**
   * The producer epoch for the first batch to a partition. It is above the epoch of every partition whose state
   * the producer has dropped, so that no broker takes a new batch for a duplicate.
   */
  firstEpoch = 0;
  readonly #clock: Clock;
  readonly #topics: Map<string, ProducerTopic>;
  readonly #transaction: TransactionLink | undefined;
  readonly #onForgotten: (name: string) => void;
  #newTopics = 0;
  #sweptMs: number;
  #hadAbandonedPin = false;

  constructor(
    clock: Clock,
    topics: Map<string, ProducerTopic>,
    transaction: TransactionLink | undefined,
    onForgotten: (name: string) => void,
  ) {
    this.#clock = clock;
    this.#sweptMs = clock.monotonicMs();
    this.#topics = topics;
    this.#transaction = transaction;
    this.#onForgotten = onForgotten;
  }

  /**
   * Whether this producer should be replaced by a new one, because it has too many topics, or an unused topic that
   * it cannot drop. Topics that are tied to a topic id by `UntypedProducer.pin` are never dropped.
   */
  get needsReplacement(): boolean {
    return this.#topics.size >= rememberedTopicsMax || this.#hadAbandonedPin || this.#hasAbandonedPin;
  }

  /**
   * Counts a topic that is about to be added to the producer, and schedules a cleanup of idle topics if one is
   * due.
   * @param isRejected whether the producer is at its topic limit, and so rejects this topic.
   */
  noteNewTopic(isRejected: boolean): void {
    this.#newTopics += 1;
    const isDue = isRejected || (this.#topics.size >= rememberedTopicsMax && this.#newTopics >= newTopicsPerSweep);
    // The caller may be a callback that runs while another topic's records are between two lists.
    if (isDue || this.#isSweepOverdue) this.#clock.defer(() => this.#newTopics > 0 && this.sweep());
  }

  /**
   * Drops the producer's state for its idle topics, to bound its memory. Call it only from a new turn of the event
   * loop, or while the producer holds no record.
   */
  sweep(): void {
    this.#newTopics = 0;
    this.#hadAbandonedPin ||= this.#hasAbandonedPin;
    this.#sweptMs = this.#clock.monotonicMs();
    const hasMany = this.#topics.size >= rememberedTopicsMax;
    for (const topic of this.#topics.values()) {
      const isKept = !hasMany && !isAbandoned(topic);
      topic.sweptCallCount = topic.callCount;
      if (isKept) continue;
      const runs = topic.queues.flatMap((queue) => queue?.sequenceRun ?? []);
      if (!topic.isIdle || !runs.every((run) => this.#canRestart(run))) continue;
      if (this.#transaction === undefined)
        for (const { epoch, producerId } of runs)
          if (producerId !== undefined) this.firstEpoch = Math.max(this.firstEpoch, epoch + 1);
      this.#topics.delete(topic.name);
      this.#onForgotten(topic.name);
    }
  }

  get #hasAbandonedPin(): boolean {
    if (!this.#isSweepOverdue) return false;
    return [...this.#topics.values()].some((topic) => topic.pinnedId !== undefined && isAbandoned(topic));
  }

  get #isSweepOverdue(): boolean {
    return this.#clock.monotonicMs() - this.#sweptMs >= sweepIntervalMs;
  }

  /**
   * Whether a partition's sequence state can be dropped, because its next batch could start in a higher producer
   * epoch. A transactional producer cannot choose its epoch, so it must have moved on to a later transaction.
   */
  #canRestart(run: SequenceRun): boolean {
    return this.#transaction === undefined ? run.epoch < forgottenEpochMax : run.isOutdated(this.#transaction.identity);
  }
}

function isAbandoned({ callCount, sweptCallCount }: ProducerTopic): boolean {
  return callCount === sweptCallCount;
}

// Forgets a producer's idle topics once it has many, or after days. Their sequence numbers are lost, so
// every partition that is written afterwards for the first time starts in a higher producer epoch.

import type { Clock } from "@varve/runtime";
import { producerEpochMax, type SequenceRun } from "./idempotence.ts";
import type { ProducerTopic } from "./producer-topic.ts";
import type { TransactionLink } from "./transaction-link.ts";

/** A producer with no more topics than this forgets only those that it has abandoned. */
export const rememberedTopicsMax = 10_000;
/** The most topics that one producer may have. Bounds the memory of those that cannot be forgotten. */
export const producerTopicsMax: number = 2 * rememberedTopicsMax;
/** How many new topics trigger a sweep for idle ones. Each sweep visits every topic and uses up an epoch. */
const newTopicsPerSweep = 1_000;
/** A topic is abandoned if it gets no record between two sweeps that are this far apart. */
const sweepIntervalMs = 86_400_000;
/** The highest epoch that forgetting topics may use up. The other half is left for each partition's own retries. */
const forgottenEpochMax = producerEpochMax >> 1;

export class IdleTopics {
  /**
   * The epoch of a partition's first batch. It is above that of every forgotten partition, so that no broker takes
   * a new batch for a duplicate.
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

  /** Whether the owner should replace this producer, since pinned topics cannot be forgotten. */
  get needsReplacement(): boolean {
    return this.#topics.size >= rememberedTopicsMax || this.#hadAbandonedPin || this.#hasAbandonedPin;
  }

  /**
   * Counts a topic that is about to be added, and sweeps for idle topics if that is due.
   * @param isRejected whether the producer has no space for the topic.
   */
  noteNewTopic(isRejected: boolean): void {
    this.#newTopics += 1;
    const isDue = isRejected || (this.#topics.size >= rememberedTopicsMax && this.#newTopics >= newTopicsPerSweep);
    // The caller may be a callback that runs while another topic's records are between two lists.
    if (isDue || this.#isSweepOverdue) this.#clock.defer(() => this.#newTopics > 0 && this.sweep());
  }

  /** Forgets the idle topics. Call it only from a new turn of the event loop, or while the producer holds no record. */
  sweep(): void {
    this.#newTopics = 0;
    this.#hadAbandonedPin ||= this.#hasAbandonedPin;
    this.#sweptMs = this.#clock.monotonicMs();
    const hasMany = this.#topics.size >= rememberedTopicsMax;
    for (const topic of this.#topics.values()) {
      const isKept = !hasMany && !isAbandoned(topic);
      topic.sweptRecordCount = topic.recordCount;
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
   * Whether a partition can start in a higher epoch after it is forgotten. A transactional producer cannot choose
   * its epoch, but each transaction has a new one.
   */
  #canRestart(run: SequenceRun): boolean {
    return this.#transaction === undefined ? run.epoch < forgottenEpochMax : run.isOutdated(this.#transaction.identity);
  }
}

function isAbandoned({ recordCount, sweptRecordCount }: ProducerTopic): boolean {
  return recordCount === sweptRecordCount;
}

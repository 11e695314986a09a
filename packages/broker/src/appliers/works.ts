// Runs disk tasks concurrently across partitions and serially within each, so that a stalled
// directory blocks only its own partition.

import { type PartitionId, partitionKey, type TopicId } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { Steps } from "@varve/runtime";

export interface WorksParts {
  readonly clock: Clock;
  readonly atOnceMax: number;
  /**
   * Must not reject.
   * @returns whether it succeeded. The queue does not retry.
   */
  readonly work: (id: PartitionId) => Promise<boolean>;
  readonly done: (id: PartitionId) => void;
}

interface Work {
  readonly id: PartitionId;
  /** Called when the task succeeds, fails or is cancelled. */
  readonly over: (() => void)[];
}

export class Works {
  readonly #parts: WorksParts;
  readonly #steps: Steps;
  /** In FIFO order, at most one per partition key. */
  readonly #waiting = new Map<string, Work>();
  readonly #running = new Map<string, Work>();
  /** Queued and running tasks per topic. Zero counts are deleted. */
  readonly #left = new Map<TopicId, number>();

  constructor(parts: WorksParts) {
    this.#parts = parts;
    this.#steps = new Steps(parts.clock);
  }

  concern(topicId: TopicId): boolean {
    return this.#left.has(topicId);
  }

  isRunning(id: PartitionId): boolean {
    return this.#running.has(partitionKey(id));
  }

  *running(): Iterable<PartitionId> {
    for (const { id } of this.#running.values()) yield id;
  }

  *waiting(): Iterable<PartitionId> {
    for (const { id } of this.#waiting.values()) yield id;
  }

  /**
   * Queues a task, merging it with one already queued for the partition, but not with a running
   * one.
   */
  add(id: PartitionId, over?: () => void): void {
    const key = partitionKey(id);
    const known = this.#waiting.get(key);
    if (over !== undefined) known?.over.push(over);
    if (known !== undefined) return;
    this.#waiting.set(key, { id, over: over === undefined ? [] : [over] });
    this.#left.set(id.topicId, (this.#left.get(id.topicId) ?? 0) + 1);
    this.#begin();
  }

  /** Cancels a task that has not started. */
  cancel(id: PartitionId): void {
    const work = this.#waiting.get(partitionKey(id));
    if (work === undefined) return;
    this.#waiting.delete(partitionKey(id));
    this.#end(work, false);
  }

  #begin(): void {
    for (const [key, work] of this.#waiting) {
      if (this.#running.size === this.#parts.atOnceMax) return;
      if (this.#running.has(key)) continue;
      this.#waiting.delete(key);
      this.#running.set(key, work);
      void this.#run(key, work);
    }
  }

  async #run(key: string, work: Work): Promise<void> {
    const isDone = await this.#parts.work(work.id);
    if (this.#steps.isOver) await this.#steps.rest();
    this.#running.delete(key);
    this.#end(work, isDone);
    this.#begin();
  }

  #end({ id, over }: Work, isDone: boolean): void {
    const left = this.#left.get(id.topicId)! - 1;
    if (left === 0) this.#left.delete(id.topicId);
    else this.#left.set(id.topicId, left);
    if (isDone) this.#parts.done(id);
    for (const tell of over) tell();
  }
}

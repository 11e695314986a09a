// Runs disk tasks concurrently across partitions and serially within each, so that a stalled
// directory blocks only its own partition.

import { type PartitionId, partitionKey, type TopicId } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { TimeSlicer } from "@varve/runtime";

export interface PartitionTaskQueueOptions {
  readonly clock: Clock;
  readonly concurrencyMax: number;
  /**
   * Does the work for one partition, and resolves to whether it succeeded. It must not reject. The queue does not
   * retry.
   */
  readonly task: (id: PartitionId) => Promise<boolean>;
  readonly done: (id: PartitionId) => void;
}

interface Task {
  readonly id: PartitionId;
  /** The callbacks to run when this disk task succeeds, fails or is cancelled. */
  readonly onFinished: (() => void)[];
  /**
   * Whether this task reached the front of the queue while the partition's previous task was still running. It
   * then starts when that one ends.
   */
  isHeld: boolean;
}

export class PartitionTaskQueue {
  readonly #options: PartitionTaskQueueOptions;
  readonly #slicer: TimeSlicer;
  /** The tasks that have not started, in FIFO order. There is at most one per partition key. */
  readonly #waiting = new Map<string, Task>();
  /**
   * The iterator over `#waiting`. It is kept between tasks, because a new iteration of a Map first skips its
   * deleted slots.
   */
  #cursor: Iterator<[string, Task]> | undefined;
  readonly #running = new Map<string, Task>();
  /** Queued and running tasks per topic. Zero counts are deleted. */
  readonly #countByTopic = new Map<TopicId, number>();

  constructor(options: PartitionTaskQueueOptions) {
    this.#options = options;
    this.#slicer = new TimeSlicer(options.clock);
  }

  hasTasks(topicId: TopicId): boolean {
    return this.#countByTopic.has(topicId);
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
   * Queues a disk task for a partition. The task is merged with one that is already queued for that partition, but
   * not with a running one.
   */
  add(id: PartitionId, onFinished?: () => void): void {
    const key = partitionKey(id);
    const known = this.#waiting.get(key);
    if (onFinished !== undefined) known?.onFinished.push(onFinished);
    if (known !== undefined) return;
    this.#waiting.set(key, { id, onFinished: onFinished === undefined ? [] : [onFinished], isHeld: false });
    this.#countByTopic.set(id.topicId, (this.#countByTopic.get(id.topicId) ?? 0) + 1);
    this.#startTasks();
  }

  /** Cancels a task that has not started. */
  cancel(id: PartitionId): void {
    const task = this.#waiting.get(partitionKey(id));
    if (task === undefined) return;
    this.#waiting.delete(partitionKey(id));
    this.#end(task, false);
  }

  #startTasks(): void {
    while (this.#running.size < this.#options.concurrencyMax) {
      this.#cursor ??= this.#waiting.entries();
      const next = this.#cursor.next();
      if (next.done === true) {
        this.#cursor = undefined;
        return;
      }
      const [key, task] = next.value;
      if (this.#running.has(key)) task.isHeld = true;
      else this.#start(key, task);
    }
  }

  #start(key: string, task: Task): void {
    this.#waiting.delete(key);
    this.#running.set(key, task);
    void this.#run(key, task);
  }

  async #run(key: string, task: Task): Promise<void> {
    const isDone = await this.#options.task(task.id);
    if (this.#slicer.shouldYield) await this.#slicer.yieldNow();
    this.#running.delete(key);
    this.#end(task, isDone);
    const held = this.#waiting.get(key);
    if (held?.isHeld === true && !this.#running.has(key)) this.#start(key, held);
    this.#startTasks();
  }

  #end({ id, onFinished }: Task, isDone: boolean): void {
    const left = this.#countByTopic.get(id.topicId)! - 1;
    if (left === 0) this.#countByTopic.delete(id.topicId);
    else this.#countByTopic.set(id.topicId, left);
    if (isDone) this.#options.done(id);
    for (const notify of onFinished) notify();
  }
}

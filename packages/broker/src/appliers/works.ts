// Work on logs that waits for the disk: on several at a time, and on each of them one after the other. It may take for ever, so nobody waits for
// anybody else's: a folder that stands still is in the way of its own partition only. What is done, and why, is decided in holdings.ts.

import { type PartitionId, partitionKey, type TopicId } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { Steps } from "@varve/runtime";

export interface WorksParts {
  readonly clock: Clock;
  /** How many are worked on at the same time. */
  readonly atOnceMax: number;
  /** Never rejects. @returns whether it is done; what is not is asked for again by others. */
  readonly work: (id: PartitionId) => Promise<boolean>;
  readonly done: (id: PartitionId) => void;
}

interface Work {
  readonly id: PartitionId;
  /** Told when it is over, done or not. */
  readonly over: (() => void)[];
}

export class Works {
  readonly #parts: WorksParts;
  readonly #steps: Steps;
  /** In their order, by partition key; at most the logs that there are, or are to be. */
  readonly #waiting = new Map<string, Work>();
  readonly #running = new Map<string, Work>();
  /** How many of a topic wait or run; never none. */
  readonly #left = new Map<TopicId, number>();

  constructor(parts: WorksParts) {
    this.#parts = parts;
    this.#steps = new Steps(parts.clock);
  }

  /** Whether there is still something to do for this topic. */
  concern(topicId: TopicId): boolean {
    return this.#left.has(topicId);
  }

  isRunning(id: PartitionId): boolean {
    return this.#running.has(partitionKey(id));
  }

  /** At most `atOnceMax`. */
  *running(): Iterable<PartitionId> {
    for (const { id } of this.#running.values()) yield id;
  }

  *waiting(): Iterable<PartitionId> {
    for (const { id } of this.#waiting.values()) yield id;
  }

  /** Once for all who ask before it begins, and once more for those who ask while it runs. @param over see `Work`. */
  add(id: PartitionId, over?: () => void): void {
    const key = partitionKey(id);
    const known = this.#waiting.get(key);
    if (over !== undefined) known?.over.push(over);
    if (known !== undefined) return;
    this.#waiting.set(key, { id, over: over === undefined ? [] : [over] });
    this.#left.set(id.topicId, (this.#left.get(id.topicId) ?? 0) + 1);
    this.#begin();
  }

  /** Takes back what has not begun. */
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

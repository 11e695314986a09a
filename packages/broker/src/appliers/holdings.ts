// Creates and removes local logs in the background to match the latest metadata image. Failed disk
// operations are retried; meanwhile requests for the partition get the error.
// Missing metadata never deletes a log: that takes a topic deletion or a reassignment.

import type { HighWatermarkCheckpoint, LogStore } from "@varve/log";
import type { MetadataImage } from "@varve/metadata";
import { type Failure, failureOf, type NodeId, type PartitionId, partitionKey, type TopicId } from "@varve/model";
import { Partition } from "@varve/partition";
import type { Clock, Logger, Timer } from "@varve/runtime";
import { Steps } from "@varve/runtime";
import type { Partitions } from "../partitions.ts";
import { stateOf } from "./concerned.ts";
import { Works } from "./works.ts";

/** The delay before failed disk operations are retried. */
export const retryIntervalMs = 5_000;
/** Each creation makes about a dozen sequential fsyncs, which the disk can merge across logs. */
export const settledAtOnceMax = 16;
export const removedAtOnceMax = 16;

export interface HoldingsParts {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logs: LogStore;
  readonly checkpoint?: Pick<HighWatermarkCheckpoint, "restore"> | undefined;
  readonly partitions: Partitions;
  readonly logger: Logger;
  /** Returns the latest image. */
  readonly image: () => MetadataImage;
  /** Called for each new partition, to assign its role. */
  readonly made: (partition: Partition) => void;
  /** Called with deleted topics whose local logs are gone, if the controller awaits confirmation. */
  readonly removed: (topicIds: readonly TopicId[]) => void;
}

/** Partition numbers by topic, bounded by the metadata. */
type Due = Map<TopicId, Set<number>>;

export class Holdings {
  readonly #parts: HoldingsParts;
  #due: Due = new Map();
  /** Partitions waiting for the retry timer. */
  #refused: Due = new Map();
  /** Topics with a failed log creation. Their other partitions are skipped until the retry. */
  readonly #halted = new Set<TopicId>();
  #retry: Timer | undefined;
  /** Keys of logs that must not be reused. */
  readonly #outworn = new Set<string>();
  /** Deleted topics whose logs are still being removed. */
  readonly #leaving = new Set<TopicId>();
  readonly #makings: Works;
  readonly #removals: Works;
  #isClosed = false;

  constructor(parts: HoldingsParts) {
    const { clock } = parts;
    this.#parts = parts;
    this.#makings = new Works({
      clock,
      atOnceMax: settledAtOnceMax,
      work: (id) => this.#make(id),
      done: ({ topicId }) => this.#ended(topicId),
    });
    this.#removals = new Works({
      clock,
      atOnceMax: removedAtOnceMax,
      work: (id) => this.#attempt(id, () => this.#remove(id)),
      done: (id) => this.#removed(id),
    });
  }

  /**
   * Marks a deleted topic, or partitions whose config or assignment changed, for the next
   * `reconcile`.
   */
  expect(topicId: TopicId, partitions: Iterable<number> = []): void {
    add(this.#due, topicId, partitions);
  }

  /** Partitions whose creation may be queued, running or awaiting a retry. Usually none. */
  *unsettled(): Iterable<PartitionId> {
    yield* this.making();
    yield* this.#makings.waiting();
    for (const due of [this.#due, this.#refused]) yield* idsOf(due);
  }

  /** Partitions being created or reconfigured right now. */
  making(): Iterable<PartitionId> {
    return this.#makings.running();
  }

  /**
   * Discards a closed replica's log, which may still have operations in flight. If the partition is
   * still or again assigned here, an empty log replaces it.
   */
  renew({ topicId, partition }: PartitionId): void {
    this.#outworn.add(partitionKey({ topicId, partition }));
    void this.#begin(new Map([[topicId, new Set([partition])]]));
  }

  /**
   * Resolves when each marked log is durably created or has failed. Does not wait for removals.
   * Never rejects.
   */
  settle(): Promise<void> {
    const due = this.#due;
    this.#due = new Map();
    return this.#begin(due);
  }

  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
  }

  async #begin(due: Due): Promise<void> {
    const steps = new Steps(this.#parts.clock);
    this.#removeTopics([...due.keys()]);
    let left = 1;
    const { promise, resolve } = Promise.withResolvers<void>();
    const over = () => {
      left -= 1;
      if (left === 0) resolve();
    };
    for (const id of idsOf(due)) {
      left += 1;
      this.#makings.add(id, over);
      if (steps.isOver) await steps.rest();
    }
    over();
    return promise;
  }

  /**
   * A failure defers the rest of the topic to the next retry.
   * @returns whether it succeeded.
   */
  async #make(id: PartitionId): Promise<boolean> {
    if (this.#halted.has(id.topicId)) {
      add(this.#refused, id.topicId, [id.partition]);
      return false;
    }
    const isDone = await this.#attempt(id, () => this.#settlePartition(id));
    if (!isDone) this.#halted.add(id.topicId);
    return isDone;
  }

  async #settlePartition(id: PartitionId): Promise<void> {
    const { image, logs, partitions, checkpoint, made } = this.#parts;
    const topic = image().topics.get(id.topicId);
    if (topic?.partitions.get(id.partition) === undefined) return;
    const present = partitions.get(id);
    if (present !== undefined) return present.configure(topic.config);
    // The partition is queued again once the old log is removed.
    if (this.#removals.isRunning(id)) return;
    const found = logs.get(id);
    if (found === undefined) this.#outworn.delete(partitionKey(id));
    else if (!this.#isHeld(id) || this.#outworn.has(partitionKey(id))) return this.#removals.add(id);
    if (!this.#isHeld(id)) return;
    this.#removals.cancel(id);
    const log = found ?? (await logs.create(id, topic.name, topic.config));
    if (found !== undefined) await found.configure(topic.config);
    // The metadata may have changed during the I/O. A config change queues the partition again.
    const newest = image().topics.get(id.topicId);
    if (newest === undefined || !this.#isHeld(id)) return this.#removals.add(id);
    const partition = new Partition(newest.name, log, newest.config, checkpoint?.restore(log));
    partitions.add(partition);
    made(partition);
  }

  #isHeld(id: PartitionId): boolean {
    return stateOf(this.#parts.image(), id)?.replicas.includes(this.#parts.nodeId) === true;
  }

  /**
   * Removes the logs of deleted topics, which the metadata lists until every replica confirms.
   * Topics that are merely absent keep their logs, since the controllers may have lost their data.
   */
  #removeTopics(topicIds: readonly TopicId[]): void {
    const { image, logs } = this.#parts;
    const { removedTopics } = image();
    const gone = new Set(topicIds.filter((topicId) => removedTopics.has(topicId)));
    if (gone.size === 0) return;
    for (const { id } of logs.logs()) if (gone.has(id.topicId)) this.#removals.add(id);
    for (const topicId of gone) this.#leaving.add(topicId);
    this.#tellLeft([...gone]);
  }

  /** Reports the deleted topics that have no local logs left. */
  #tellLeft(topicIds: readonly TopicId[]): void {
    const { nodeId, image, removed } = this.#parts;
    const left = topicIds.filter((topicId) => this.#leaving.has(topicId) && !this.#concerns(topicId) && !this.#refused.has(topicId));
    for (const topicId of left) this.#leaving.delete(topicId);
    const awaited = left.filter((topicId) => image().removedTopics.get(topicId)?.includes(nodeId) === true);
    if (awaited.length > 0) removed(awaited);
  }

  /** Includes creations, which can finish after the topic was deleted. */
  #concerns(topicId: TopicId): boolean {
    return this.#makings.concern(topicId) || this.#removals.concern(topicId);
  }

  /** Rechecks the metadata first: the partition may have been assigned here again. */
  async #remove(id: PartitionId): Promise<void> {
    const { image, logs } = this.#parts;
    const isThere = logs.get(id) !== undefined;
    const isDisowned = image().removedTopics.has(id.topicId) || (stateOf(image(), id) !== undefined && !this.#isHeld(id));
    if (isThere && isDisowned) await logs.drop(id);
    else if (isThere && this.#outworn.has(partitionKey(id))) await logs.setAside(id);
    this.#outworn.delete(partitionKey(id));
  }

  /** Creates an empty log if the partition is assigned here. */
  #removed({ topicId, partition }: PartitionId): void {
    if (this.#isHeld({ topicId, partition })) void this.#begin(new Map([[topicId, new Set([partition])]]));
    else this.#ended(topicId);
  }

  /** After a topic's last task, clears its error and reports any completed deletion. */
  #ended(topicId: TopicId): void {
    if (this.#concerns(topicId) || this.#refused.has(topicId)) return;
    this.#parts.partitions.clearFailure(topicId);
    this.#tellLeft([topicId]);
  }

  /** @returns whether `action` succeeded; if not, a retry is scheduled. */
  async #attempt({ topicId, partition }: PartitionId, action: () => Promise<void>): Promise<boolean> {
    const { clock, logger, partitions } = this.#parts;
    if (this.#isClosed) return false;
    try {
      await action();
      return true;
    } catch (error) {
      // Errors are expected during shutdown, while the log store closes.
      if (this.#isClosed) return false;
      const failure: Failure = failureOf(error);
      if (!this.#refused.has(topicId))
        logger.error("a topic is not as the metadata says; it is tried again", { topicId, code: failure.code, reason: failure.message });
      partitions.setFailure(topicId, failure);
      add(this.#refused, topicId, [partition]);
      this.#retry ??= clock.setTimer(retryIntervalMs, () => this.#tryAgain());
      return false;
    }
  }

  #tryAgain(): void {
    const refused = this.#refused;
    this.#retry = undefined;
    this.#refused = new Map();
    this.#halted.clear();
    void this.#begin(refused);
  }
}

function* idsOf(due: ReadonlyMap<TopicId, ReadonlySet<number>>): Iterable<PartitionId> {
  for (const [topicId, numbers] of due) for (const partition of numbers) yield { topicId, partition };
}

function add(due: Due, topicId: TopicId, numbers: Iterable<number>): void {
  const known = due.get(topicId) ?? new Set();
  due.set(topicId, known);
  for (const number of numbers) known.add(number);
}

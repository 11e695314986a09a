// Which logs and partitions there are on this broker: one for each of its replicas, none for any other. It waits for the disk, so it works beside
// the roles, by the newest image, and on each log for itself: none waits for another one, see works.ts.
// A log that the metadata does not mention is left alone: missing metadata is no reason to delete data; a removal is, and so are replicas among
// which this broker is not.
// What the disk refuses now is tried again later; until then the partition answers why it is not there.

import type { HighWatermarkCheckpoint, LogStore } from "@varve/log";
import type { MetadataImage } from "@varve/metadata";
import { type Failure, failureOf, type NodeId, type PartitionId, partitionKey, type TopicId } from "@varve/model";
import { Partition } from "@varve/partition";
import type { Clock, Logger, Timer } from "@varve/runtime";
import { Steps } from "@varve/runtime";
import type { Partitions } from "../partitions.ts";
import { stateOf } from "./concerned.ts";
import { Works } from "./works.ts";

/** Between two tries to make what the disk has refused. */
export const retryIntervalMs = 5_000;
/** Logs that are made at the same time: each waits for a dozen syncs, one after the other, and the disk serves several with one. */
export const settledAtOnceMax = 16;
/** Logs that are removed at the same time. */
export const removedAtOnceMax = 16;

export interface HoldingsParts {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logs: LogStore;
  readonly checkpoint?: Pick<HighWatermarkCheckpoint, "restore"> | undefined;
  readonly partitions: Partitions;
  readonly logger: Logger;
  /** The newest. */
  readonly image: () => MetadataImage;
  /** A partition has come into being and wants its role. */
  readonly made: (partition: Partition) => void;
  /** Told of the removed topics of which nothing is left here, where the metadata waits to hear it. */
  readonly removed: (topicIds: readonly TopicId[]) => void;
}

/** Topics to look at, and which of their partitions; at most what the metadata has. */
type Due = Map<TopicId, Set<number>>;

export class Holdings {
  readonly #parts: HoldingsParts;
  #due: Due = new Map();
  /** What the disk has refused; due again when the timer says so. */
  #refused: Due = new Map();
  /** Topics of which it has refused to make a log since: their others are not even tried. */
  readonly #halted = new Set<TopicId>();
  #retry: Timer | undefined;
  /** Keys of logs that are of no use any more, and begin anew. */
  readonly #outworn = new Set<string>();
  /** Removed topics of which something may be left here: all their logs are on their way out. */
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

  /** The topic was removed; or of these partitions the configuration, or whether they are held here, may be another. */
  expect(topicId: TopicId, partitions: Iterable<number> = []): void {
    add(this.#due, topicId, partitions);
  }

  /** Partitions that may have to be made: those that wait for it, are at it, or were refused by the disk. Mostly none. */
  *unsettled(): Iterable<PartitionId> {
    yield* this.making();
    yield* this.#makings.waiting();
    for (const due of [this.#due, this.#refused]) yield* idsOf(due);
  }

  /** Partitions that the disk is at, some few; those that are here already may be among them. */
  making(): Iterable<PartitionId> {
    return this.#makings.running();
  }

  /**
   * The replica here has ended, and its log with it: what was ordered of it may still be under way. Where the partition is held, also again, an empty
   * one takes its place.
   */
  renew({ topicId, partition }: PartitionId): void {
    this.#outworn.add(partitionKey({ topicId, partition }));
    void this.#begin(new Map([[topicId, new Set([partition])]]));
  }

  /** Resolves when all logs that were due are there, durably, but for what the disk refuses. What is to go may take longer. Never rejects. */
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

  /** What the disk refuses leaves the rest of its topic for the next try. @returns whether it was done. */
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
    // It is due again when the old log is gone.
    if (this.#removals.isRunning(id)) return;
    const found = logs.get(id);
    if (found === undefined) this.#outworn.delete(partitionKey(id));
    else if (!this.#isHeld(id) || this.#outworn.has(partitionKey(id))) return this.#removals.add(id);
    if (!this.#isHeld(id)) return;
    this.#removals.cancel(id);
    const log = found ?? (await logs.create(id, topic.name, topic.config));
    if (found !== undefined) await found.configure(topic.config);
    // The metadata may be another one than when the disk began. For another configuration the log is due again.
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
   * Deletes what is left of topics that were removed, in this life or while this broker was down: the metadata says so until all who held them have
   * answered. Of a topic that is merely not there any more the logs stay: controllers that have lost everything know none.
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

  /** Tells of those removed topics of which nothing is left here. */
  #tellLeft(topicIds: readonly TopicId[]): void {
    const { nodeId, image, removed } = this.#parts;
    const left = topicIds.filter((topicId) => this.#leaving.has(topicId) && !this.#concerns(topicId) && !this.#refused.has(topicId));
    for (const topicId of left) this.#leaving.delete(topicId);
    const awaited = left.filter((topicId) => image().removedTopics.get(topicId)?.includes(nodeId) === true);
    if (awaited.length > 0) removed(awaited);
  }

  /** Whether the disk still has something to do for this topic: a log of it may come into being although it was removed. */
  #concerns(topicId: TopicId): boolean {
    return this.#makings.concern(topicId) || this.#removals.concern(topicId);
  }

  /** The metadata may be another than when this log was to go: it stays when it is held here again. */
  async #remove(id: PartitionId): Promise<void> {
    const { image, logs } = this.#parts;
    const isThere = logs.get(id) !== undefined;
    const isDisowned = image().removedTopics.has(id.topicId) || (stateOf(image(), id) !== undefined && !this.#isHeld(id));
    if (isThere && isDisowned) await logs.drop(id);
    else if (isThere && this.#outworn.has(partitionKey(id))) await logs.setAside(id);
    this.#outworn.delete(partitionKey(id));
  }

  /** An empty log may take its place. */
  #removed({ topicId, partition }: PartitionId): void {
    if (this.#isHeld({ topicId, partition })) void this.#begin(new Map([[topicId, new Set([partition])]]));
    else this.#ended(topicId);
  }

  /** The disk has done something for this topic, which may have been the last. */
  #ended(topicId: TopicId): void {
    if (this.#concerns(topicId) || this.#refused.has(topicId)) return;
    this.#parts.partitions.clearFailure(topicId);
    this.#tellLeft([topicId]);
  }

  /** @returns whether `action` was carried out; if not, the partition is due again later. */
  async #attempt({ topicId, partition }: PartitionId, action: () => Promise<void>): Promise<boolean> {
    const { clock, logger, partitions } = this.#parts;
    if (this.#isClosed) return false;
    try {
      await action();
      return true;
    } catch (error) {
      // The logs close behind this: what they then refuse is nobody's fault.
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

// Creates and removes local logs in the background to match the latest metadata image. Failed disk
// operations are retried; meanwhile requests for the partition get the error.
// Missing metadata never deletes a log: that takes a topic deletion or a reassignment.

import type { HighWatermarkCheckpoint, LogStore } from "@varve/log";
import type { MetadataImage, TopicImage } from "@varve/metadata";
import {
  type Failure,
  failureOf,
  type NodeId,
  type PartitionId,
  partitionKey,
  type TopicConfig,
  type TopicId,
} from "@varve/model";
import { Partition } from "@varve/partition";
import type { Clock, Logger, Timer } from "@varve/runtime";
import { TimeSlicer } from "@varve/runtime";
import type { Partitions } from "../partitions.ts";
import { classOfNewTopic } from "../write-class.ts";
import { stateOf } from "./affected-partitions.ts";
import { PartitionTaskQueue } from "./partition-task-queue.ts";

/** The delay before failed disk operations are retried. */
const retryIntervalMs = 5_000;
/** The most logs that are created at once. Concurrent creations share one group commit of the journal. */
export const concurrentCreationsMax = 64;
export const concurrentRemovalsMax = 16;

export interface LocalReplicasOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logs: LogStore;
  readonly checkpoint?: Pick<HighWatermarkCheckpoint, "restore"> | undefined;
  readonly partitions: Partitions;
  readonly logger: Logger;
  /** Returns the latest metadata image. */
  readonly image: () => MetadataImage;
  /** Returns a topic's config as it applies on this broker, which may keep records longer than the topic asks for. */
  readonly configOf: (topic: TopicImage) => TopicConfig;
  /** Called for each new partition, to assign its role. */
  readonly onCreated: (partition: Partition) => void;
  /** Called each time a local partition becomes the leader; see `Partition.onLead`. */
  readonly onLead?: Partition["onLead"];
  /** Called with deleted topics whose local logs are gone, if the controller awaits confirmation. */
  readonly removed: (topicIds: readonly TopicId[]) => void;
}

/** A set of partitions, stored as partition numbers by topic id. The cluster's metadata bounds its size. */
type PartitionSet = Map<TopicId, Set<number>>;

export class LocalReplicas {
  readonly #options: LocalReplicasOptions;
  #dirty: PartitionSet = new Map();
  /** The partitions whose log could not be created, reconfigured or removed, and that wait for the retry timer. */
  #failed: PartitionSet = new Map();
  /** The topics in which creating a log has failed. Their other partitions are skipped until the retry. */
  readonly #halted = new Set<TopicId>();
  #retry: Timer | undefined;
  /** The partition keys of local logs that must be removed, and not reused if the partition is assigned here again. */
  readonly #obsolete = new Set<string>();
  /** Deleted topics whose logs are still being removed. */
  readonly #deleting = new Set<TopicId>();
  readonly #creations: PartitionTaskQueue;
  readonly #removals: PartitionTaskQueue;
  #isClosed = false;

  constructor(options: LocalReplicasOptions) {
    const { clock } = options;
    this.#options = options;
    this.#creations = new PartitionTaskQueue({
      clock,
      concurrencyMax: concurrentCreationsMax,
      task: (id) => this.#create(id),
      done: ({ topicId }) => this.#taskFinished(topicId),
    });
    this.#removals = new PartitionTaskQueue({
      clock,
      concurrencyMax: concurrentRemovalsMax,
      task: (id) => this.#attempt(id, () => this.#remove(id)),
      done: (id) => this.#removed(id),
    });
  }

  /**
   * Marks a deleted topic, or partitions whose config or assignment changed, for the next
   * `reconcile`.
   */
  markDirty(topicId: TopicId, partitions: Iterable<number> = []): void {
    add(this.#dirty, topicId, partitions);
  }

  /** The partitions whose log creation may be queued, running or awaiting a retry. Usually there are none. */
  *pending(): Iterable<PartitionId> {
    yield* this.creating();
    yield* this.#creations.waiting();
    for (const dirty of [this.#dirty, this.#failed]) yield* idsOf(dirty);
  }

  /** Partitions being created or reconfigured right now. */
  creating(): Iterable<PartitionId> {
    return this.#creations.running();
  }

  /**
   * Discards the log of a replica that has moved away. It may still have operations in flight. If the
   * partition is assigned here again, an empty log replaces it.
   */
  discard({ topicId, partition }: PartitionId): void {
    this.#obsolete.add(partitionKey({ topicId, partition }));
    void this.#schedule(new Map([[topicId, new Set([partition])]]));
  }

  /**
   * Creates, reconfigures or removes the logs marked by `markDirty`. Resolves when each is durably created or has
   * failed, and does not wait for removals. Never rejects.
   */
  reconcile(): Promise<void> {
    const dirty = this.#dirty;
    this.#dirty = new Map();
    return this.#schedule(dirty);
  }

  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
  }

  async #schedule(dirty: PartitionSet): Promise<void> {
    const slicer = new TimeSlicer(this.#options.clock);
    this.#removeTopics([...dirty.keys()]);
    let left = 1;
    const { promise, resolve } = Promise.withResolvers<void>();
    const onFinished = () => {
      left -= 1;
      if (left === 0) resolve();
    };
    for (const id of idsOf(dirty)) {
      left += 1;
      this.#creations.add(id, onFinished);
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    onFinished();
    return promise;
  }

  /**
   * Creates or reconfigures a partition's log. After a failure, the topic's other partitions wait for the next
   * retry.
   * @returns whether the disk operation succeeded.
   */
  async #create(id: PartitionId): Promise<boolean> {
    if (this.#halted.has(id.topicId)) {
      add(this.#failed, id.topicId, [id.partition]);
      return false;
    }
    const isDone = await this.#attempt(id, () => this.#reconcilePartition(id));
    if (!isDone) this.#halted.add(id.topicId);
    return isDone;
  }

  async #reconcilePartition(id: PartitionId): Promise<void> {
    const { image, logs, partitions, checkpoint, configOf, onCreated } = this.#options;
    const topic = image().topics.get(id.topicId);
    if (topic?.partitions.get(id.partition) === undefined) return;
    const present = partitions.get(id);
    if (present !== undefined) return present.configure(configOf(topic));
    // The partition is queued again once the old log is removed.
    if (this.#removals.isRunning(id)) return;
    const found = logs.get(id);
    if (found === undefined) this.#obsolete.delete(partitionKey(id));
    else if (!this.#isAssigned(id) || this.#obsolete.has(partitionKey(id))) return this.#removals.add(id);
    if (!this.#isAssigned(id)) return;
    this.#removals.cancel(id);
    const log = found ?? (await logs.create(id, topic.name, configOf(topic), classOfNewTopic(topic.name)));
    if (found !== undefined) await found.configure(configOf(topic));
    // The metadata may have changed during the I/O. A config change queues the partition again.
    const newest = image().topics.get(id.topicId);
    if (newest === undefined || !this.#isAssigned(id)) return this.#removals.add(id);
    const partition = new Partition(newest.name, log, configOf(newest), checkpoint?.restore(log));
    partition.onLead = this.#options.onLead;
    partitions.add(partition);
    onCreated(partition);
  }

  #isAssigned(id: PartitionId): boolean {
    return stateOf(this.#options.image(), id)?.replicas.includes(this.#options.nodeId) === true;
  }

  /**
   * Removes the logs of deleted topics, which the metadata lists until every replica confirms.
   * Topics that are merely absent keep their logs, since the controllers may have lost their data.
   */
  #removeTopics(topicIds: readonly TopicId[]): void {
    const { image, logs } = this.#options;
    const { removedTopics } = image();
    const gone = new Set(topicIds.filter((topicId) => removedTopics.has(topicId)));
    if (gone.size === 0) return;
    for (const topicId of gone) {
      for (const { id } of logs.logs(topicId)) this.#removals.add(id);
      this.#deleting.add(topicId);
    }
    this.#reportDeleted([...gone]);
  }

  /** Reports the deleted topics that have no local logs left. */
  #reportDeleted(topicIds: readonly TopicId[]): void {
    const { nodeId, image, removed } = this.#options;
    const left = topicIds.filter(
      (topicId) => this.#deleting.has(topicId) && !this.#hasTasks(topicId) && !this.#failed.has(topicId),
    );
    for (const topicId of left) this.#deleting.delete(topicId);
    const awaited = left.filter((topicId) => image().removedTopics.get(topicId)?.includes(nodeId) === true);
    if (awaited.length > 0) removed(awaited);
  }

  /** Whether a log of the topic is being created or removed. A creation can finish after the topic was deleted. */
  #hasTasks(topicId: TopicId): boolean {
    return this.#creations.hasTasks(topicId) || this.#removals.hasTasks(topicId);
  }

  /** Removes a partition's log. Rechecks the metadata first, since the partition may have been assigned here again. */
  async #remove(id: PartitionId): Promise<void> {
    const { image, logs } = this.#options;
    const exists = logs.get(id) !== undefined;
    const isUnassigned =
      image().removedTopics.has(id.topicId) || (stateOf(image(), id) !== undefined && !this.#isAssigned(id));
    if (exists && (isUnassigned || this.#obsolete.has(partitionKey(id)))) await logs.drop(id);
    this.#obsolete.delete(partitionKey(id));
  }

  /** Follows up on a log's removal: creates an empty log if the partition is assigned here again. */
  #removed({ topicId, partition }: PartitionId): void {
    if (this.#isAssigned({ topicId, partition })) void this.#schedule(new Map([[topicId, new Set([partition])]]));
    else this.#taskFinished(topicId);
  }

  /** Clears a topic's disk error once its last log task has finished, and reports its deletion if that is complete. */
  #taskFinished(topicId: TopicId): void {
    if (this.#hasTasks(topicId) || this.#failed.has(topicId)) return;
    this.#options.partitions.clearFailure(topicId);
    this.#reportDeleted([topicId]);
  }

  /**
   * Runs a disk operation on a partition's log, and schedules a retry if it fails.
   * @returns whether `action` succeeded.
   */
  async #attempt({ topicId, partition }: PartitionId, action: () => Promise<void>): Promise<boolean> {
    const { clock, logger, partitions } = this.#options;
    if (this.#isClosed) return false;
    try {
      await action();
      return true;
    } catch (error) {
      // Errors are expected during shutdown, while the log store closes.
      if (this.#isClosed) return false;
      const failure: Failure = failureOf(error);
      if (!this.#failed.has(topicId))
        logger.error("failed to update a topic's logs; retrying", {
          topicId,
          code: failure.code,
          reason: failure.message,
        });
      partitions.setFailure(topicId, failure);
      add(this.#failed, topicId, [partition]);
      this.#retry ??= clock.setTimer(retryIntervalMs, () => this.#tryAgain());
      return false;
    }
  }

  #tryAgain(): void {
    const failed = this.#failed;
    this.#retry = undefined;
    this.#failed = new Map();
    this.#halted.clear();
    void this.#schedule(failed);
  }
}

function* idsOf(dirty: ReadonlyMap<TopicId, ReadonlySet<number>>): Iterable<PartitionId> {
  for (const [topicId, numbers] of dirty) for (const partition of numbers) yield { topicId, partition };
}

function add(dirty: PartitionSet, topicId: TopicId, numbers: Iterable<number>): void {
  const known = dirty.get(topicId) ?? new Set();
  dirty.set(topicId, known);
  for (const number of numbers) known.add(number);
}

// The queue partitions that this broker serves. Loads each on demand from its coordinator, and
// unloads it when the leadership ends or a write fails.

import { type CatalogApi, joinTopic, type QueueStart, type QueueStatePage, type QueueStateQuery } from "@varve/api";
import { stateTopicOf } from "@varve/metadata";
import {
  ClusterError,
  catalogTopicName,
  errorOf,
  type Failure,
  failureOf,
  invariant,
  type PartitionId,
  partitionKey,
} from "@varve/model";
import { type Timer, TimeSlicer } from "@varve/runtime";
import { attempt } from "../../calls/attempt.ts";
import { internalTopicFailure, isInternal } from "../../coordinators/internal-topic.ts";
import { queueLoadWaitMsMax, queueTickMs } from "../limits.ts";
import { instant, type QueueContext, type QueuePlace } from "../queue-context.ts";
import { confirmLeaderships, unavailable } from "../routing/queue-router.ts";
import { Holds } from "./holds.ts";
import { LoadedQueue } from "./loaded-queue.ts";

/**
 * The options of the request that started loading a queue: where a new group starts reading (`from`),
 * and the value that the group's `share.owner` setting must have (`ifOwner`).
 */
interface LoadConditions {
  readonly from: QueueStart | undefined;
  readonly ifOwner: string | undefined;
}

interface Entry extends LoadConditions {
  readonly loading: Promise<LoadedQueue>;
  readonly unload: (reason: unknown) => void;
  queue: LoadedQueue | undefined;
  /** Whether an early unload is waiting for the queue's last write. */
  isUnloading?: boolean;
}

/**
 * How long queues may keep only a few unfinished jobs each, after their coordinator has run out of
 * space for queue state. Further records stay unread in the log meanwhile.
 */
const throttleMs = 60_000;

/**
 * The error of a queue whose stored state was deleted or loaded again elsewhere. A new load may succeed
 * at once.
 */
class StaleQueueError extends ClusterError {}

export function isStale(error: unknown): boolean {
  return error instanceof StaleQueueError;
}

/**
 * The queue partitions that this broker serves. Each is *absent*, *loading* or *loaded*. A request starts
 * the load, and the end of leadership, a failed write or idleness makes the queue absent again.
 */
export class QueueRegistry {
  readonly holds: Holds;
  readonly #context: QueueContext;
  readonly #catalog: CatalogApi;
  /**
   * The loading and loaded queues, by partition and group. Invariant: each has one entry at a time. Two
   * loads would fence each other at the coordinator, and could both deliver the same job until they
   * noticed.
   */
  readonly #entries = new Map<string, Entry>();
  readonly #byGroup = new Map<string, Set<Entry>>();
  /** The number of running calls of `use`, for the queues that have any. */
  readonly #calls = new Map<LoadedQueue, number>();
  /**
   * The groups whose state their coordinator has rejected for lack of space. Each value is the monotonic
   * time until which the group reads only a few jobs from its logs, so that it has little state to store.
   */
  readonly #throttledUntilMs = new Map<string, number>();
  /** The timer for the periodic check of all loaded queues. It stays set while that check runs. */
  #ticks: Timer | undefined;

  constructor(context: QueueContext, catalog: CatalogApi) {
    this.holds = new Holds(context.broker, () => this.all());
    this.#context = context;
    this.#catalog = catalog;
    // `LeaderCapacity` counts the queues' memory.
    context.broker.memory.add("queues", { use: () => ({ heapBytes: 0 }), shed: (bytes) => this.#unloadUnused(bytes) });
    context.signal.addEventListener("abort", () => {
      this.#ticks?.cancel();
      this.#throttledUntilMs.clear();
      for (const { unload } of this.#entries.values()) unload(context.signal.reason);
    });
  }

  /**
   * The Unix time of the next timed event in any of this broker's queues, such as a lock expiring or a
   * job becoming due; undefined if there is none.
   */
  get nextDeadlineMs(): number | undefined {
    const now = instant(this.#context.broker.clock);
    let idleMs = Number.POSITIVE_INFINITY;
    for (const { queue } of this.#entries.values()) idleMs = Math.min(idleMs, queue?.idleMs(now) ?? idleMs);
    return Number.isFinite(idleMs) ? now.wallMs + idleMs : undefined;
  }

  all(): LoadedQueue[] {
    return [...this.#entries.values()].flatMap(({ queue }) => queue ?? []);
  }

  ofGroup(groupId: string): LoadedQueue[] {
    return [...(this.#byGroup.get(groupId) ?? [])].flatMap(({ queue }) => queue ?? []);
  }

  /**
   * Returns the group's queue in this partition if it is already in memory. Use `get` to load it.
   * @param ifOwner if set, the result is undefined unless the queue's `share.owner` setting has this
   *   value.
   */
  loaded(groupId: string, id: PartitionId, ifOwner?: string): LoadedQueue | undefined {
    const queue = this.#entries.get(`${partitionKey(id)} ${groupId}`)?.queue;
    if (ifOwner !== undefined && queue?.jobs.settings["share.owner"] !== ifOwner) return undefined;
    queue?.markUsed();
    return queue;
  }

  /**
   * Returns the group's queue in a partition that this broker leads, loading its state if needed.
   * @param from where a new group starts; undefined if the group must have read the partition before.
   * @param ifOwner if set, the queue's `share.owner` setting must have this value.
   * @throws {ClusterError} the errors of a fetch, COORDINATOR_NOT_AVAILABLE or GROUP_ID_NOT_FOUND.
   */
  async get(groupId: string, id: PartitionId, from: QueueStart | undefined, ifOwner?: string): Promise<LoadedQueue> {
    const { broker, signal } = this.#context;
    signal.throwIfAborted();
    const key = `${partitionKey(id)} ${groupId}`;
    const entry = this.#entries.get(key) ?? this.#open(key, groupId, id, { from, ifOwner });
    try {
      const queue =
        entry.queue ??
        (await attempt(broker.clock, queueLoadWaitMsMax, new AbortController().signal, () => entry.loading));
      if (ifOwner !== undefined && queue.jobs.settings["share.owner"] !== ifOwner) await confirmOwner(queue, ifOwner);
      queue.markUsed();
      return queue;
    } catch (error) {
      const { code } = failureOf(error);
      const wasStricter = (entry.from === undefined && from !== undefined) || (entry.ifOwner ?? ifOwner) !== ifOwner;
      // The load was another request's, and has failed on a condition that this request does not have.
      if (code === "GROUP_ID_NOT_FOUND" && entry.queue === undefined && wasStricter)
        return this.get(groupId, id, from, ifOwner);
      throw code === "REQUEST_TIMED_OUT" ? unavailable({ message: "it is still loading" }) : error;
    }
  }

  /**
   * Loads a queue, runs `work` on it and stores the changes. Repeats that once if the loaded state proves
   * stale.
   */
  async use<T>(
    groupId: string,
    id: PartitionId,
    from: QueueStart | undefined,
    work: (queue: LoadedQueue) => T | Promise<T>,
    ifOwner?: string,
  ): Promise<T> {
    const once = async () => {
      const queue = await this.get(groupId, id, from, ifOwner);
      this.#calls.set(queue, (this.#calls.get(queue) ?? 0) + 1);
      try {
        const result = await work(queue);
        await queue.commit();
        return result;
      } finally {
        const left = this.#calls.get(queue)! - 1;
        if (left > 0) this.#calls.set(queue, left);
        else this.#calls.delete(queue);
      }
    };
    return once().catch((error) => (isStale(error) ? once() : Promise.reject(error)));
  }

  #open(key: string, groupId: string, id: PartitionId, terms: LoadConditions): Entry {
    const { broker } = this.#context;
    const led = broker.partitions.led(id, undefined);
    if (led.kind === "failed") throw errorOf(led.failure);
    const { partition, leadership } = led;
    if (isInternal(broker.metadata.image, partition.topicName))
      throw errorOf(internalTopicFailure(partition.topicName));
    const lifetime = new AbortController();
    const logger = this.#context.logger.with({ group: groupId, topic: partition.topicName, partition: id.partition });
    const place: QueuePlace = { groupId, partition, leadership, logger, signal: lifetime.signal };
    const group = this.#byGroup.get(groupId) ?? new Set();
    const unload = (reason: unknown) => {
      if (lifetime.signal.aborted) return;
      stopListening();
      this.#entries.delete(key);
      group.delete(entry);
      if (group.size === 0) this.#byGroup.delete(groupId);
      lifetime.abort(this.#unloadError(place, failureOf(reason), entry.queue !== undefined));
      if (entry.queue !== undefined) this.holds.unloaded(entry.queue);
    };
    const ended = () =>
      unload(new ClusterError("NOT_LEADER_OR_FOLLOWER", `broker ${broker.nodeId} no longer leads the partition`));
    const stopListening = leadership.listen({ appended() {}, watermarksMoved() {}, ended });
    const loading = this.#load(place, terms, unload).then(
      (queue) => (entry.queue = queue),
      (error) => {
        unload(error);
        throw lifetime.signal.reason;
      },
    );
    loading.catch(failureOf);
    const entry: Entry = { ...terms, loading, unload, queue: undefined };
    invariant(!this.#entries.has(key), "a queue partition is loaded twice");
    this.#entries.set(key, entry);
    this.#byGroup.set(groupId, group.add(entry));
    this.#scheduleTicks();
    return entry;
  }

  /** Schedules the periodic check of the loaded queues. They share one timer, so that an idle queue needs none. */
  #scheduleTicks(): void {
    if (this.#entries.size + this.#throttledUntilMs.size > 0)
      this.#ticks ??= this.#context.broker.clock.setTimer(queueTickMs, () => void this.#tick());
  }

  async #tick(): Promise<void> {
    const { clock } = this.#context.broker;
    for (const [groupId, untilMs] of this.#throttledUntilMs)
      if (untilMs <= clock.monotonicMs()) this.#throttledUntilMs.delete(groupId);
    const slicer = new TimeSlicer(clock);
    for (const queue of this.all()) {
      if (slicer.shouldYield) await slicer.yieldNow();
      if (this.holds.has(queue)) queue.markUsed();
      queue.tick();
    }
    this.#ticks = undefined;
    this.#scheduleTicks();
  }

  /** Unloads unused queues, the first loaded first, until about `bytes` are free. @returns the freed bytes. */
  #unloadUnused(bytes: number): number {
    let freedBytes = 0;
    for (const group of this.#byGroup.values()) {
      if (freedBytes >= bytes) break;
      // A request that waits for one partition to load still needs the others.
      if ([...group].some(({ queue }) => queue === undefined)) continue;
      for (const entry of group) {
        if (!entry.isUnloading && this.#isDispensable(entry.queue!)) this.#unloadEarly(entry).catch(failureOf);
        else if (!entry.isUnloading) continue;
        freedBytes += entry.queue!.capacity.memory.heapBytes;
      }
    }
    return freedBytes;
  }

  /** Stores since when the queue is idle, for health and for pruning, and then unloads it unless it is in use again. */
  async #unloadEarly(entry: Entry): Promise<void> {
    const queue = entry.queue!;
    entry.isUnloading = true;
    queue.jobs.times.noteIdle(instant(this.#context.broker.clock));
    if (queue.jobs.hasChanges) await queue.commit();
    entry.isUnloading = false;
    if (this.#isDispensable(queue)) entry.unload(new ClusterError("FENCED_STATE_EPOCH", "the queue was idle"));
  }

  #isDispensable(queue: LoadedQueue): boolean {
    const isInUse = this.#calls.has(queue) || this.holds.has(queue);
    return !isInUse && queue.isDispensable(this.#context.broker.clock.monotonicMs());
  }

  /** The error for the requests that are pending when a queue is unloaded. */
  #unloadError({ groupId, logger }: QueuePlace, failure: Failure, wasLoaded: boolean): ClusterError {
    if (failure.code === "FENCED_STATE_EPOCH") return new StaleQueueError("COORDINATOR_NOT_AVAILABLE", failure.message);
    if (failure.code === "FENCED_LEADER_EPOCH") return new ClusterError("NOT_LEADER_OR_FOLLOWER", failure.message);
    if (failure.code === "INVALID_RECORD") logger.error("cannot load a queue's state", { reason: failure.message });
    if (failure.code !== "POLICY_VIOLATION") return errorOf(failure);
    if (!wasLoaded) return errorOf(failure);
    if (!this.#throttledUntilMs.has(groupId)) logger.warn("the queue coordinator is full", { reason: failure.message });
    this.#throttledUntilMs.set(groupId, this.#context.broker.clock.monotonicMs() + throttleMs);
    return unavailable(failure);
  }

  async #load(
    place: QueuePlace,
    { from, ifOwner }: LoadConditions,
    unload: (reason: unknown) => void,
  ): Promise<LoadedQueue> {
    const { router, broker } = this.#context;
    const { groupId, partition, leadership, signal } = place;
    // A new leader's high watermark can trail jobs that its predecessor delivered.
    const failure = await new Promise<Failure | undefined>((resolve) =>
      leadership.whenCommitted(leadership.epochStart, resolve),
    );
    if (failure !== undefined) throw errorOf(failure);
    const shard = router.shardOf(groupId);
    const query = { groupId, id: partition.id, leaderEpoch: leadership.leaderEpoch, create: from !== undefined };
    const read = (resume: QueueStateQuery["resume"]) =>
      router.toShard(shard, signal, (peer, within) => peer.loadQueueState({ ...query, ifOwner, resume }, within));
    const first = await read(undefined);
    const { stateEpoch, config } = first;
    const isThrottled = () => this.#throttledUntilMs.has(groupId);
    const queue = new LoadedQueue(this.#context, place, { stateEpoch, config, isThrottled, unload });
    const slicer = new TimeSlicer(broker.clock);
    let truncation: string | undefined;
    let voided = 0;
    for (let page = first; ; page = await read({ stateEpoch, afterIndex: page.blocks.at(-1)!.index })) {
      for (const block of page.blocks) {
        voided += queue.jobs.restore(block, instant(broker.clock));
        if (block === first.blocks[0]) truncation = followTruncation(queue);
        this.#context.capacity.account(queue.capacity);
        queue.capacity.spiller.requireSpaceToLoad();
        if (slicer.shouldYield) await slicer.yieldNow();
      }
      if (!page.more || page.blocks.length === 0) break;
    }
    if (truncation !== undefined) queue.source.reportLoss(voided, "truncated", truncation);
    if (!queue.jobs.isStarted) {
      await this.#join(place);
      queue.reset(startsAtEarliest(queue, first, from) ? await earliestStart(this.#context, place) : "latest");
    }
    await queue.handover.lockPossiblyDelivered();
    this.holds.loaded(queue);
    queue.activate();
    // Pins a new group's start before any request can observe it.
    if (queue.jobs.hasChanges) await queue.commit();
    queue.changed();
    return queue;
  }

  /**
   * Records cluster-wide that a new group reads the topic, so that a protocol gateway does not delete
   * the topic as unused.
   */
  async #join({ partition: { id, topicName }, signal }: QueuePlace): Promise<void> {
    const { image } = this.#context.broker.metadata;
    // A gateway stores a queue in the catalog before it creates the topic.
    if (stateTopicOf(image, catalogTopicName) === undefined) return;
    if ((await joinTopic(this.#catalog, id.topicId, signal)) === "deleting")
      throw new ClusterError("UNKNOWN_TOPIC_ID", `topic ${topicName} is being deleted with its queue`);
    signal.throwIfAborted();
  }
}

/**
 * Throws GROUP_ID_NOT_FOUND unless the queue's `share.owner` setting equals `owner`. It first stores
 * the queue's state, because the coordinator's response brings the settings up to date.
 */
async function confirmOwner(queue: LoadedQueue, owner: string): Promise<void> {
  await queue.commit();
  if (queue.jobs.settings["share.owner"] !== owner)
    throw new ClusterError("GROUP_ID_NOT_FOUND", `queue group ${queue.place.groupId} has another share.owner`);
}

/** The oldest offset that a new queue may start at: behind the jobs of a deleted queue object of its name. */
async function earliestStart(
  context: QueueContext,
  { groupId, partition, leadership, signal }: QueuePlace,
): Promise<number> {
  if (groupId !== partition.topicName || partition.id.partition > 0 || leadership.highWatermark === 0) return 0;
  // The deletion may have changed the topic's settings a moment ago.
  await confirmLeaderships(context, signal);
  signal.throwIfAborted();
  const { config, log } = partition;
  const epochEnd = log.endOfEpoch(config["queue.start.epoch"])?.endOffset ?? log.logStart;
  return Math.min(config["queue.start.offset"], epochEnd, leadership.highWatermark);
}

function startsAtEarliest(
  { jobs }: LoadedQueue,
  { config, isAddedPartition }: QueueStatePage,
  from: QueueStart | undefined,
): boolean {
  return (
    isAddedPartition ||
    (config.has("share.auto.offset.reset") ? jobs.settings["share.auto.offset.reset"] : from) !== "latest"
  );
}

/**
 * Moves a loaded read position back if the log was truncated below it, as by an unclean election. The
 * offsets that the group had read may hold new jobs now, which it would otherwise skip.
 * @returns a description of the truncation, or undefined if there was none.
 */
function followTruncation({ jobs, place: { partition, leadership, logger } }: LoadedQueue): string | undefined {
  const { readOffset, readEpoch } = jobs.head;
  const { log, history } = partition;
  const end = Math.min(history.endOfEpoch(readEpoch)?.endOffset ?? log.logStart, log.logEnd);
  if (Math.max(end, history.logStart) >= readOffset) return undefined;
  logger.warn("the log was truncated below a queue's read position; reading again from there", {
    readOffset,
    truncatedTo: end,
  });
  jobs.truncate(end, leadership.leaderEpoch);
  return `the log was truncated to offset ${end}`;
}

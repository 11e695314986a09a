// Keeps the order of the keys that have moved to a queue partition when its topic grew
// (docs/decisions/0074-growth-points.md).

import type { QueueProblem } from "@varve/api";
import { isReopened, type Job, type JobQueue, queueLimits } from "@varve/coordinators";
import { commandAdvice, getOrInsert, offsetZero, queueHeaders } from "@varve/model";
import { type FormerPlace, formerPlaces, type GrownTopic, laterPartitions } from "@varve/record";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import type { RecordRun } from "../records/record-run.ts";
import { FormerPartition } from "./former-partition.ts";

/** How long jobs may wait for a former partition before health reports that. */
const overdueMs = 300_000;
/** The most keys that a queue partition remembers as free. */
const freeKeysMax = 200_000;

/** The view of a loaded queue partition that `MovedKeys` needs. `LoadedQueue` implements it. */
interface GrownQueue {
  readonly place: QueuePlace;
  readonly jobs: JobQueue;
  changed(): void;
}

/**
 * Parks the jobs whose keys may be held in a former partition, and unparks them when that partition frees them.
 *
 * A job from before a growth that could not run at first has let later jobs of its key start elsewhere. So it also
 * waits for those that have started. That cannot deadlock, since a parked job does not count as started.
 *
 * A job in memory has only a hash of its key, so it is checked when it is about to be locked, and its record has
 * been read. Invariant: a key with parked jobs is awaited from at least one partition.
 */
export class MovedKeys {
  readonly #context: QueueContext;
  readonly #queue: GrownQueue;
  /** By partition and growth point. */
  readonly #formers = new Map<string, FormerPartition>();
  /** The offsets of the jobs for which later partitions have been asked. A response is too old for any other job. */
  readonly #askedFor = new Set<number>();
  /** An upper bound on the number of keys that `#formers` remember as free. */
  #freeCount = 0;
  #awaitedCount = 0;

  constructor(context: QueueContext, queue: GrownQueue) {
    this.#context = context;
    this.#queue = queue;
  }

  /** The topic's growths. Undefined if it has none, or the queue is not ordered, so that no job needs `parks`. */
  get topic(): GrownTopic | undefined {
    const { jobs, place } = this.#queue;
    if (jobs.settings["share.order"] !== "key") return undefined;
    const topic = this.#context.broker.metadata.image.topics.get(place.partition.id.topicId);
    return topic?.growths && { growths: topic.growths, partitionCount: topic.partitions.size };
  }

  /** Whether so many keys wait that further records should stay in the log. */
  get isFull(): boolean {
    return this.#awaitedCount >= queueLimits.awaitedKeysMax && this.#hasParked;
  }

  /**
   * Parks the job that `JobQueue.next` has just returned, if it must wait.
   * @param run has the job's record.
   */
  parks(topic: GrownTopic, job: Job, run: RecordRun, nowMs: number): boolean {
    const { jobs } = this.#queue;
    const { keyHash, offset } = job;
    // A retry keeps its key. An excused delivery proves nothing, since a new leader may only have assumed it.
    if (keyHash === 0 || job.deliveryCount > job.excused) return false;
    let mustWait = jobs.keyOrder!.firstParked(keyHash) < offset;
    for (const former of mustWait ? [] : this.#holdersFor(topic, job, run)) {
      if (former.isFree(keyHash, nowMs)) continue;
      if (!former.awaited.has(keyHash)) this.#awaitedCount += 1;
      former.await(keyHash, nowMs);
      mustWait = true;
    }
    if (mustWait) jobs.park(job);
    return mustWait;
  }

  /** Whether a parked key has had no response yet. */
  get hasNewKeys(): boolean {
    return [...this.#formers.values()].some(({ hasNewKeys }) => hasNewKeys);
  }

  /** Makes the next jobs of these keys ask again. */
  forget(keyHashes: readonly number[]): void {
    for (const former of this.#formers.values()) for (const keyHash of keyHashes) former.forget(keyHash);
  }

  /** The former partition that a job waits for, if any. */
  readonly awaitedBy = ({ state, keyHash, offset }: Job): number | undefined => {
    if (this.#awaitedCount === 0 || state !== "blocked") return undefined;
    if ((this.#queue.jobs.keyOrder?.firstParked(keyHash) ?? Infinity) > offset) return undefined;
    return [...this.#formers.values()].find(({ awaited }) => awaited.has(keyHash))?.partition;
  };

  /** Names the former partition that has been awaited for longest. */
  *problems(nowMs: number): Iterable<QueueProblem> {
    const formers = [...this.#formers.values()].filter(({ awaited }) => awaited.size > 0);
    const [former] = formers.sort((one, other) => one.waitingSinceMs - other.waitingSinceMs);
    if (former === undefined || !this.#hasParked) return;
    const { groupId, partition } = this.#queue.place;
    const { awaited, failure, waitingSinceMs } = former;
    const keys = awaited.size === 1 ? "1 key" : `${awaited.size} keys`;
    const isOverdue = nowMs - waitingSinceMs >= overdueMs;
    const wait = isOverdue ? `have waited ${Math.floor((nowMs - waitingSinceMs) / 60_000)} min` : "wait";
    const where = `${partition.topicName}-${partition.id.partition}`;
    const [which, why] =
      former.end > 0 ? ["earlier", `had their ${keys} before`] : ["started", `got their ${keys} when`];
    yield {
      kind: isOverdue ? "moved-keys-overdue" : "moved-keys",
      what: `jobs of queue ${groupId} in ${where} ${wait} for ${which} jobs in ${partition.topicName}-${former.partition}, which ${why} the topic grew`,
      next:
        failure === undefined
          ? `they run once those are finished or cancelled; ${commandAdvice("queue peek", groupId)} lists the jobs`
          : `that partition cannot tell which are finished: ${failure}; run \`varve cluster health\``,
    };
  }

  /** Forgets what the former partitions have said, and stops asking them. Call when the queue is reset or unloaded. */
  clear(): void {
    for (const former of this.#formers.values()) former.stop();
    this.#formers.clear();
    this.#askedFor.clear();
    this.#awaitedCount = 0;
  }

  get #hasParked(): boolean {
    return this.#queue.jobs.hasBlocked && this.#queue.jobs.keyOrder?.hasParked === true;
  }

  /** The other partitions that may hold a job's key. */
  #holdersFor(topic: GrownTopic, job: Job, run: RecordRun): FormerPartition[] {
    const { offset, keyHash, deliveryCount } = job;
    const { partition } = this.#queue.place.partition.id;
    const { key } = run.record(offset);
    if (key === null) return [];
    const places = formerPlaces(topic, partition, offset, key).filter(({ end }) => end > 0);
    const isLate = run.rules.some(({ key }) => key === queueHeaders.deliverAt) || this.#queue.jobs.mayHaveWaited(job);
    // In these partitions, only the key's started jobs are awaited.
    const ifStarted = isLate && deliveryCount === 0 ? laterPartitions(topic, partition, offset, key) : [];
    // A reopened job holds its key while it is parked, so a wait for a job that has yet to start could deadlock.
    if (isReopened(job)) ifStarted.push(...places.splice(0).map((place) => place.partition));
    if (ifStarted.length > 0 && !this.#askedFor.has(offset)) {
      this.#askedFor.add(offset);
      this.forget([keyHash]);
    }
    return [...places, ...ifStarted.map((partition) => ({ partition, end: offsetZero }))].map((at) =>
      this.#formerAt(at),
    );
  }

  #formerAt(place: FormerPlace): FormerPartition {
    const name = `${place.partition} ${place.end}`;
    return getOrInsert(
      this.#formers,
      name,
      () => new FormerPartition(this.#context, this.#queue.place, place, (keyHashes) => this.#freed(keyHashes)),
    );
  }

  #freed(keyHashes: readonly number[]): void {
    this.#awaitedCount -= keyHashes.length;
    this.#freeCount += keyHashes.length;
    if (this.#freeCount > freeKeysMax) {
      for (const { free } of this.#formers.values()) free.clear();
      this.#askedFor.clear();
      this.#freeCount = 0;
    }
    for (const keyHash of keyHashes) this.#queue.jobs.keyOrder?.unpark(keyHash);
    this.#queue.changed();
  }
}

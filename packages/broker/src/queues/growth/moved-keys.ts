// Keeps the order of the keys that have moved to a queue partition when its topic grew
// (docs/decisions/0074-growth-points.md).

import type { QueueProblem } from "@varve/api";
import { type Job, type JobQueue, queueLimits } from "@varve/coordinators";
import { commandAdvice } from "@varve/model";
import { type FormerPlace, formerPlaces, type GrownTopic } from "@varve/record";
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
 * A job in memory has only a hash of its key, so it is checked when it is about to be locked, and its record has
 * been read. Invariant: a key with parked jobs is awaited from at least one former partition.
 */
export class MovedKeys {
  readonly #context: QueueContext;
  readonly #queue: GrownQueue;
  /** By partition and growth point. */
  readonly #formers = new Map<string, FormerPartition>();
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
    return this.#awaitedCount >= queueLimits.awaitedKeysMax && this.#queue.jobs.hasParked;
  }

  /**
   * Parks the job that `JobQueue.next` has just returned, if it must wait.
   * @param run has the job's record.
   */
  parks(topic: GrownTopic, job: Job, run: RecordRun, nowMs: number): boolean {
    const { jobs, place } = this.#queue;
    const { keyHash, offset } = job;
    if (keyHash === 0) return false;
    let mustWait = jobs.firstParked(keyHash) < offset;
    const key = mustWait ? null : run.record(offset).key;
    for (const each of key === null ? [] : formerPlaces(topic, place.partition.id.partition, offset, key)) {
      const former = each.end > 0 ? this.#formerAt(each) : undefined;
      if (former === undefined || former.isFree(keyHash, nowMs)) continue;
      if (!former.awaited.has(keyHash)) this.#awaitedCount += 1;
      former.await(keyHash, nowMs);
      mustWait = true;
    }
    if (mustWait) jobs.park(job);
    return mustWait;
  }

  /** Resolves when the newly parked keys have been asked about, if ever. Undefined if there are none. */
  get responded(): Promise<unknown> | undefined {
    const pending = [...this.#formers.values()].flatMap(({ responded }) => responded ?? []);
    return pending.length > 0 ? Promise.all(pending) : undefined;
  }

  /** The former partition that a job waits for, if any. */
  readonly awaitedBy = ({ state, keyHash, offset }: Job): number | undefined => {
    if (this.#awaitedCount === 0 || state !== "blocked") return undefined;
    if (this.#queue.jobs.firstParked(keyHash) > offset) return undefined;
    return [...this.#formers.values()].find(({ awaited }) => awaited.has(keyHash))?.partition;
  };

  /** Names the former partition that has been awaited for longest. */
  *problems(nowMs: number): Iterable<QueueProblem> {
    const { jobs, place } = this.#queue;
    const formers = [...this.#formers.values()].filter(({ awaited }) => awaited.size > 0);
    const [former] = formers.sort((one, other) => one.waitingSinceMs - other.waitingSinceMs);
    if (former === undefined || !jobs.hasParked) return;
    const { groupId, partition } = place;
    const { awaited, failure, waitingSinceMs } = former;
    const keys = awaited.size === 1 ? "1 key" : `${awaited.size} keys`;
    const isOverdue = nowMs - waitingSinceMs >= overdueMs;
    const wait = isOverdue ? `have waited ${Math.floor((nowMs - waitingSinceMs) / 60_000)} min` : "wait";
    const where = `${partition.topicName}-${partition.id.partition}`;
    yield {
      kind: isOverdue ? "moved-keys-overdue" : "moved-keys",
      what: `jobs of queue ${groupId} in ${where} ${wait} for earlier jobs in ${partition.topicName}-${former.partition}, which had their ${keys} before the topic grew`,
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
    this.#awaitedCount = 0;
  }

  #formerAt(place: FormerPlace): FormerPartition {
    const name = `${place.partition} ${place.end}`;
    let former = this.#formers.get(name);
    if (former === undefined) {
      former = new FormerPartition(this.#context, this.#queue.place, place, (keyHashes) => this.#freed(keyHashes));
      this.#formers.set(name, former);
    }
    return former;
  }

  #freed(keyHashes: readonly number[]): void {
    this.#awaitedCount -= keyHashes.length;
    this.#freeCount += keyHashes.length;
    if (this.#freeCount > freeKeysMax) {
      for (const { free } of this.#formers.values()) free.clear();
      this.#freeCount = 0;
    }
    for (const keyHash of keyHashes) this.#queue.jobs.unpark(keyHash);
    this.#queue.changed();
  }
}

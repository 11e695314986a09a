// Builds a loaded queue partition's status, and reads as much of the log as that needs.

import type { QueuePartitionStatus } from "@varve/api";
import type { Instant, JobQueue, Selection } from "@varve/coordinators";
import { comparedTextOf, failureOf, workerHeaders } from "@varve/model";
import { turn } from "@varve/runtime";
import type { QueueCapacity } from "../capacity/queue-capacity.ts";
import type { DeadLetters } from "../dead-letters/dead-letters.ts";
import type { MovedKeys } from "../growth/moved-keys.ts";
import type { JobTracker } from "../jobs/job-tracker.ts";
import { queueProblems } from "../monitoring/queue-problems.ts";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import type { BackgroundReader } from "../reading/background-reader.ts";
import type { QueueSource, Reading } from "../reading/queue-source.ts";
import type { Throttle } from "./throttle.ts";

/** The view of a loaded queue partition from which `StatusReader` builds its status. `LoadedQueue` implements it. */
export interface DescribedQueue {
  readonly place: QueuePlace;
  readonly jobs: JobQueue;
  readonly source: QueueSource;
  readonly capacity: QueueCapacity;
  readonly tracker: JobTracker;
  readonly throttle: Throttle;
  readonly movedKeys: MovedKeys;
  readonly canScan: boolean;
  readonly canReadAhead: boolean;
  readonly lastServedMs: number;
  readonly suspectMs: number;
  readonly isSuspended: boolean;
  readonly waiters: ReadonlyMap<unknown, Selection>;
  hasWork(selection: Selection): boolean;
  advance(): Instant;
  scan(options?: { readonly isAhead: boolean }): Reading;
}

/**
 * The most log reads made to build one queue partition's status, so that a long backlog does not delay the
 * response.
 */
const stepsMax = 16;
/**
 * How long a job must have been due before it is reported as having no handler. This outlasts a worker's
 * restart.
 */
const unhandledMsMin = 10_000;
const quotedBytesMax = 100;

export class StatusReader {
  readonly #context: QueueContext;
  readonly #queue: DescribedQueue;
  readonly #deadLetters: DeadLetters;
  readonly #backlogReader: BackgroundReader;
  /**
   * The offset at which an open transaction holds the queue back, and the monotonic time when that was
   * first seen.
   */
  #heldAt: { readonly offset: number; readonly sinceMs: number } | undefined;

  constructor(context: QueueContext, queue: DescribedQueue, deadLetters: DeadLetters, backlogReader: BackgroundReader) {
    this.#context = context;
    this.#queue = queue;
    this.#deadLetters = deadLetters;
    this.#backlogReader = backlogReader;
  }

  /**
   * Builds the queue partition's status. It first reads the log up to a job that is due, and past expired
   * jobs, because the age of the oldest job is known only from its record.
   */
  async read(): Promise<QueuePartitionStatus> {
    for (let step = 0; step < stepsMax; step += 1) {
      const read = this.#nextRead();
      if (read === undefined) break;
      // The rest of the status is most needed when the log is unreadable.
      await read().catch(failureOf);
      await turn(this.#context.broker.clock);
    }
    const unhandledName = this.#queue.waiters.size > 0 ? await this.#unhandledName(this.#queue.advance()) : undefined;
    const [offset] = this.#queue.jobs.stalledParents.keysFrom(0);
    const stalledParent = offset === undefined ? undefined : { offset, name: await this.#nameOf(offset) };
    const now = this.#queue.advance();
    // The monitor asks for the status of every queue that has unread records.
    this.#backlogReader.start();
    const { place, jobs, source, tracker, throttle, suspectMs, lastServedMs } = this.#queue;
    const { highWatermark, lastStableOffset } = place.leadership;
    const heldBack = Math.max(0, highWatermark - Math.max(lastStableOffset, jobs.head.readOffset));
    if (heldBack === 0) this.#heldAt = undefined;
    else if (this.#heldAt?.offset !== lastStableOffset)
      this.#heldAt = { offset: lastStableOffset, sinceMs: now.monotonicMs };
    const heldBackMs = Math.floor(now.monotonicMs - (this.#heldAt?.sinceMs ?? now.monotonicMs));
    const counted = jobs.status(highWatermark, now);
    const depth = counted.depth - source.steps.unread;
    const status = { ...counted, depth, heldBack, oldestAgeMs: Math.max(counted.oldestAgeMs, heldBackMs) };
    const problems = queueProblems(this.#context, {
      place,
      jobs,
      status,
      deadLetterFailure: this.#deadLetters.failure,
      readFailure: source.readFailure,
      capacityProblem: this.#queue.capacity.problem,
      unhandledName,
      stalledParent,
      heldBackMs,
      throttledMs: throttle.waitMs(now),
      sinceSuspectMs: now.monotonicMs - suspectMs,
      sinceServedMs: now.monotonicMs - lastServedMs,
      now,
    });
    const all = [...problems, ...tracker.problems, ...this.#queue.movedKeys.problems(now.monotonicMs)];
    return { ...status, problems: all, lastError: jobs.failures?.lastCause ?? "" };
  }

  /** The name of the first ready job, if it has long been due while workers wait that have no handler for it. */
  async #unhandledName(now: Instant): Promise<string | undefined> {
    const queue = this.#queue;
    const { jobs, waiters } = queue;
    if (jobs.settings["share.policy"] === "workers" || queue.isSuspended) return undefined;
    if ([...waiters.values()].some((selection) => selection.view === undefined || queue.hasWork(selection)))
      return undefined;
    const job = jobs.next(now);
    if (job === undefined || now.wallMs - job.dueMs < unhandledMsMin) return undefined;
    return this.#nameOf(job.offset);
  }

  /** Reads the name of the job at `offset`. Undefined for a job without a name, or whose record cannot be read. */
  async #nameOf(offset: number): Promise<string | undefined> {
    const { source } = this.#queue;
    if (source.cachedRun(offset) === undefined) await (async () => source.fetch(offset))().catch(failureOf);
    const name = source.cached(offset)?.headers.findLast(({ key }) => key === workerHeaders.name)?.value;
    return name ? comparedTextOf(name.subarray(0, quotedBytesMax)) : undefined;
  }

  #nextRead(): (() => Promise<void>) | undefined {
    const queue = this.#queue;
    const { jobs, source } = queue;
    const now = queue.advance();
    if (source.isBehindLogStart) return async () => source.followLogStart();
    if (!jobs.hasCandidates(now) && queue.canScan) return async () => queue.scan();
    if (source.steps.isBehind) return async () => source.followSteps();
    if (!queue.canReadAhead) return undefined;
    if (jobs.head.readOffset < source.backlogScanner.expiredEnd(now.wallMs))
      return async () => queue.scan({ isAhead: true });
    return source.backlogScanner.hasUnread ? () => source.backlogScanner.step() : undefined;
  }
}

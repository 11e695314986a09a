// The log side of a queue partition: turns new records into jobs, finds the records of old ones, and
// reports the jobs whose records are gone.

import type { JobSummary } from "@varve/api";
import { type JobQueue, type NewJob, summaryOf, toJob } from "@varve/coordinators";
import {
  compileJobFilter,
  failureOf,
  featureLevels,
  type JobPredicate,
  type JobTag,
  tagOfJobFilter,
} from "@varve/model";
import type { LogRecord } from "@varve/record";
import { awaited, runTask, type Task } from "@varve/runtime";
import type { JobTracker } from "../jobs/job-tracker.ts";
import { readCommittedRecords } from "./committed-records.ts";
import { hasRedriveMark, withoutForeignCopies } from "./foreign-copies.ts";
import { delayLimitsOf } from "./job-topic.ts";
import { NewJobRules, wholeFlowsCount } from "./new-job-rules.ts";
import type { QueueContext, QueuePlace } from "./queue-context.ts";
import type { LossCause } from "./queue-metrics.ts";
import type { RecordCache } from "./record-cache.ts";
import type { RecordRun } from "./record-run.ts";
import type { Reservation } from "./reservation.ts";
import { Scout } from "./scout.ts";
import { isCommon, type TaggedRecords } from "./tagged-reads.ts";

/** The group's `share.filter`. */
interface Filter {
  readonly text: string;
  readonly matches?: JobPredicate;
  readonly tag?: JobTag | undefined;
}

/** A promise only if the read has to wait. Otherwise it has ended, and its error was thrown at once. */
export type Reading = Promise<void> | undefined;

export class QueueSource {
  readonly scout: Scout;
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #jobs: JobQueue;
  readonly #cache: RecordCache;
  readonly #tracker: JobTracker;
  readonly #reservation: Reservation;
  readonly #rules: NewJobRules;
  #reading: Reading;
  #failedRead: { readonly from: number; readonly message: string } | undefined;
  #compiled: Filter = { text: "" };

  constructor(
    context: QueueContext,
    place: QueuePlace,
    jobs: JobQueue,
    cache: RecordCache,
    tracker: JobTracker,
    reservation: Reservation,
  ) {
    this.#reservation = reservation;
    this.#context = context;
    this.#place = place;
    this.#jobs = jobs;
    this.#cache = cache;
    this.#tracker = tracker;
    this.#rules = new NewJobRules(place);
    this.scout = new Scout(
      context,
      place,
      () => jobs.head.readOffset,
      () => this.#filter.tag,
    );
  }

  get hasUnread(): boolean {
    return this.#jobs.head.readOffset < this.#place.leadership.lastStableOffset;
  }

  /** Why a read failed, until that offset has been read, finished or deleted. */
  get readFailure(): string | undefined {
    const { from = -1, message } = this.#failedRead ?? {};
    const isNeeded = from === this.#jobs.head.readOffset || this.#jobs.has(from);
    return isNeeded && from >= this.#place.partition.history.logStart ? message : undefined;
  }

  /** The longest delay for which the topic keeps a job's record. Infinity if it does not delete by age. */
  get delayMsMax(): number {
    const { featureLevel } = this.#context.broker.metadata.image;
    return delayLimitsOf(this.#place.partition.config, featureLevel).delayMsMax ?? Number.POSITIVE_INFINITY;
  }

  /** The run that holds a job's record, if it is in memory. */
  cachedRun(offset: number): RecordRun | undefined {
    return this.#cache.get(offset);
  }

  /** Decodes a job's record, if it is in memory. */
  cached(offset: number): LogRecord | undefined {
    return this.#cache.get(offset)?.record(offset);
  }

  /** Drops the jobs that retention or DeleteRecords removed. */
  followLogStart(): void {
    const { partition, leadership } = this.#place;
    const { logStart } = partition.history;
    if (logStart <= this.#jobs.head.floor) return;
    this.reportLoss(
      this.#jobs.dropBelow(logStart, leadership.leaderEpoch),
      "deleted",
      `the log now starts at offset ${logStart}`,
    );
  }

  reportLoss(jobs: number, cause: LossCause, reason: string): void {
    if (jobs === 0) return;
    this.#context.metrics.lost.add(jobs, { cause });
    // Compaction removes superseded records by design.
    this.#jobs.noteRemoved(jobs, cause === "compacted" ? undefined : this.#context.broker.clock.wallMs());
    this.#place.logger[cause === "compacted" ? "debug" : "warn"]("queue lost unfinished jobs", { jobs, cause, reason });
  }

  /**
   * Reads one step of new records, or waits for the read in progress.
   * @param options.isAhead earlier jobs are still waiting, so only urgent records are worth caching.
   * @throws {ClusterError}
   */
  scan({ isAhead = false }: { readonly isAhead?: boolean } = {}): Reading {
    return this.#reading ?? this.#start(this.#scan(this.#jobs.head.readOffset, isAhead));
  }

  /**
   * Caches a job's record or finishes the job if it has none, or else waits for the read in progress.
   * @throws {ClusterError}
   */
  fetch(offset: number): Reading {
    return this.#reading ?? this.#start(this.#fetch(offset));
  }

  /** What one read's records, at or above the read position, would become. */
  async peekUnread(from: number): Promise<{ readonly jobs: JobSummary[]; readonly nextOffset: number }> {
    const { runs, nextOffset } = await this.#readRuns(from, this.#filter.tag);
    this.#place.signal.throwIfAborted();
    const nowMs = this.#context.broker.clock.wallMs();
    const added = this.#toJobs(runs.flatMap((run) => run.split()));
    const jobs = added.flatMap(({ isDelayed, cause, ending, priority = 0, expiresMs = 0, ...job }) => {
      if (ending !== undefined || (expiresMs > 0 && expiresMs <= nowMs)) return [];
      const state = cause !== undefined ? "dead" : isDelayed ? "delayed" : "ready";
      return summaryOf({ ...job, state, deliveryCount: 0, priority, expiresMs });
    });
    return { jobs, nextOffset: Math.max(nextOffset, this.#place.partition.history.logStart) };
  }

  get #filter(): Filter {
    const text = this.#jobs.settings["share.filter"];
    if (text !== this.#compiled.text) {
      // It has passed over the records of other tags.
      if (this.#compiled.tag !== undefined) this.scout.restart();
      this.#compiled = text === "" ? { text } : { text, matches: compileJobFilter(text), tag: tagOfJobFilter(text) };
    }
    return this.#compiled;
  }

  /**
   * @param runs single records, if the group has a filter.
   * @param areTagged they were read by the filter's tag.
   */
  #toJobs(runs: readonly RecordRun[], areTagged = false): NewJob[] {
    const { clock, metadata } = this.#context.broker;
    const { delayMsMax } = this;
    const nowMs = clock.wallMs();
    const hasTraits = metadata.image.featureLevel >= featureLevels.jobs;
    const hasRules = metadata.image.featureLevel >= featureLevels.jobRules;
    const { matches } = this.#filter;
    return runs.map((run) => {
      const plain = toJob(run, delayMsMax, nowMs, hasTraits);
      const checked = run.defect === undefined ? plain : { ...plain, isDelayed: false, cause: run.defect.cause };
      const job = hasRules && run.rules.length > 0 ? this.#rules.addTo(checked, run, nowMs) : checked;
      return matches === undefined || run.defect?.isOpaque || (areTagged && !isCommon(run)) || matches(run.record())
        ? job
        : { ...job, ending: "filtered" };
    });
  }

  #start(task: Task<void>): Reading {
    const reading = runTask(task);
    if (!(reading instanceof Promise)) return undefined;
    this.#reading = reading.finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  *#scan(from: number, isAhead: boolean): Task<void> {
    const { tag } = this.#filter;
    const read = yield* this.#read(from, tag);
    const { leaderEpoch, bytes, corruption, skipped = 0 } = read;
    let { nextOffset } = read;
    if (this.#jobs.head.readOffset !== from || nextOffset <= from) return;
    if (tag !== undefined && tag !== this.#filter.tag) return;
    let runs = this.#filter.matches === undefined ? read.runs : read.runs.flatMap((run) => run.split());
    const found = this.#toJobs(runs, tag !== undefined);
    const count = wholeFlowsCount(found);
    if (count < found.length) {
      nextOffset = found[count]!.offset;
      found.length = count;
      runs = runs.slice(0, count);
    }
    const claimed = this.#tracker.claim(runs, found);
    const jobs = claimed instanceof Promise ? yield* awaited(claimed) : claimed;
    if (jobs === undefined || this.#jobs.head.readOffset !== from) return;
    const isSoon = isAhead ? isUrgent : isDue;
    const soon = jobs.every(isSoon) ? runs : runs.filter((_, at) => isSoon(jobs[at]!));
    this.#reservation.exclude(jobs);
    this.#jobs.append(jobs, nextOffset, leaderEpoch);
    this.#jobs.countFiltered(skipped);
    this.#cache.add(soon, bytes);
    if (corruption !== undefined) this.reportLoss(nextOffset - from, "corrupt", corruption);
  }

  *#fetch(offset: number): Task<void> {
    const { tag } = this.#filter;
    const found = yield* this.#read(offset, tag);
    // The job may date from an earlier filter.
    const isComplete = tag === undefined || found.runs[0]?.offset === offset;
    const { runs, nextOffset, bytes, corruption } = isComplete ? found : yield* this.#read(offset, undefined);
    this.#cache.add(runs, bytes, (cached) => this.#jobs.has(cached));
    if (nextOffset <= offset || runs[0]?.offset === offset) return;
    const gone = this.#jobs.finishRange(offset, runs[0]?.offset ?? nextOffset);
    const cause = corruption === undefined ? "compacted" : "corrupt";
    this.reportLoss(gone, cause, corruption ?? `offset ${offset} has no record`);
  }

  /** Remembers a failure for the queue's status. */
  *#read(from: number, tag: JobTag | undefined): Task<TaggedRecords> {
    let read: TaggedRecords;
    try {
      const reading = this.#readRuns(from, tag);
      read = reading instanceof Promise ? yield* awaited(reading) : reading;
    } catch (error) {
      this.#failedRead = { from, message: failureOf(error).message };
      throw error;
    }
    this.#place.signal.throwIfAborted();
    if (this.#failedRead?.from === from) this.#failedRead = undefined;
    this.followLogStart();
    return read;
  }

  #readRuns(from: number, tag: JobTag | undefined): TaggedRecords | Promise<TaggedRecords> {
    const { partition, leadership } = this.#place;
    const { clock, compression } = this.#context.broker;
    const reading =
      tag === undefined
        ? readCommittedRecords(partition, leadership, from, compression, clock)
        : this.#context.taggedReads.read(this.#place, from, tag);
    return reading instanceof Promise ? reading.then((read) => this.#ownOf(read)) : this.#ownOf(reading);
  }

  #ownOf(read: TaggedRecords): TaggedRecords | Promise<TaggedRecords> {
    return read.runs.some(hasRedriveMark) ? runTask(withoutForeignCopies(this.#context, this.#place, read)) : read;
  }
}

function isDue({ isDelayed, ending }: NewJob): boolean {
  return !isDelayed && ending === undefined;
}

function isUrgent(job: NewJob): boolean {
  return isDue(job) && (job.priority ?? 0) > 0;
}

// The log side of a queue partition: turns new records into jobs, finds the records of old ones, and
// reports the jobs whose records are gone.

import { type JobQueue, type NewJob, toJob } from "@varve/coordinators";
import { compileJobFilter, failureOf, type JobPredicate, type JobTag, tagOfJobFilter } from "@varve/model";
import type { LogRecord } from "@varve/record";
import { awaited, byteLengthOf, releaseAll, runTask, type Task } from "@varve/runtime";
import { delayLimitsOf } from "../jobs/job-topic.ts";
import type { JobTracker } from "../jobs/job-tracker.ts";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import type { LossCause } from "../queue-metrics.ts";
import { isJob, separateCancels } from "../records/cancel-records.ts";
import { type RecordSelector, readBytes, readCommittedRecords } from "../records/committed-records.ts";
import type { RecordCache } from "../records/record-cache.ts";
import type { RecordRun } from "../records/record-run.ts";
import { RecordSelection } from "../records/record-selection.ts";
import { ScatteredReads } from "../records/scattered-reads.ts";
import { isCommon, type TaggedRecords } from "../records/tagged-reads.ts";
import type { Reservation } from "../state/reservation.ts";
import { BacklogScanner } from "./backlog-scanner.ts";
import { hasRedriveMark, withoutForeignCopies } from "./foreign-copies.ts";
import { HeldCancels } from "./held-cancels.ts";
import { NewJobRules, wholeFlowsCount } from "./new-job-rules.ts";
import { StepRecords } from "./step-records.ts";

/** The size of a read of new jobs while the record cache has space. Fewer reads cost less per job. */
const bulkReadBytes = 1_048_576;
/**
 * The mean record size from which a queue uses large log reads (`bulkReadBytes`). With smaller records,
 * such a read would return more records than can be decoded in one step.
 */
const bulkRecordBytesMin = 600;
const noOffsets: Iterable<number> = [];

/** The compiled form of the group's `share.filter` setting, which selects the records that become its jobs. */
interface Filter {
  readonly text: string;
  readonly matches?: JobPredicate;
  readonly tag?: JobTag | undefined;
}

/** The result of starting a log read: a promise if it must wait, or undefined if it completed synchronously. */
export type Reading = Promise<void> | undefined;

/**
 * Reads one partition's log for one queue. It is idle, or has one read in progress that all callers
 * share. Only the reads of scattered jobs overlap.
 *
 * A reset, a purge or retention can move the read position during a read. The read's records are then
 * discarded, since adding them would create jobs twice or revive dropped ones.
 */
export class QueueSource {
  readonly backlogScanner: BacklogScanner;
  readonly heldCancels: HeldCancels;
  readonly steps: StepRecords;
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #jobs: JobQueue;
  readonly #cache: RecordCache;
  readonly #tracker: JobTracker;
  readonly #reservation: Reservation;
  readonly #rules: NewJobRules;
  readonly #scattered: ScatteredReads;
  readonly #selection: RecordSelection;
  #reading: Reading;
  #failedRead: { readonly from: number; readonly message: string } | undefined;
  /**
   * Whether the records last read averaged at least `bulkRecordBytesMin` bytes, so that the next read may
   * be large.
   */
  #hasLargeRecords = false;
  #compiled: Filter = { text: "" };
  /**
   * How many jobs were dropped so far because the log start passed them. They are dropped in several steps, and
   * the last step logs the total in one line.
   */
  #unloggedLoss = 0;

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
    this.#selection = new RecordSelection(jobs, cache);
    // A read returns at least one whole batch.
    this.#scattered = new ScatteredReads(jobs, cache, (offset) => this.#fetchSelected(offset, 1));
    this.steps = new StepRecords(context, place, jobs, tracker);
    this.heldCancels = new HeldCancels(context, place, () => jobs.head.readOffset);
    this.backlogScanner = new BacklogScanner(
      context,
      place,
      () => jobs.head.readOffset,
      () => this.#filter.tag,
      this.heldCancels,
    );
  }

  get hasUnread(): boolean {
    return this.#jobs.head.readOffset < this.#place.leadership.lastStableOffset;
  }

  /** The error message of the last failed log read, while the queue still needs the record at that offset. */
  get readFailure(): string | undefined {
    const { from = -1, message } = this.#failedRead ?? {};
    const isNeeded = from === this.#jobs.head.readOffset || this.#jobs.has(from);
    return isNeeded && from >= this.#place.partition.history.logStart ? message : undefined;
  }

  /** The longest delay for which the topic keeps a job's record; Infinity if the topic does not delete by age. */
  get delayMsMax(): number {
    return delayLimitsOf(this.#place.partition.config).delayMsMax ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Looks up the record at `offset` in the cache, and returns the group of consecutive records that
   * includes it. Undefined if the record must be read from the log.
   */
  cachedRun(offset: number): RecordRun | undefined {
    return this.#cache.get(offset);
  }

  /** Decodes a copy of a job's record, if the record is in memory. The caller may keep the copy. */
  cached(offset: number): LogRecord | undefined {
    return this.#cache
      .get(offset)
      ?.slice(offset, offset + 1)
      .copy()
      .record();
  }

  /** Whether the log start has passed jobs that the queue has yet to drop with `followLogStart`. */
  get isBehindLogStart(): boolean {
    return this.#place.partition.history.logStart > this.#jobs.head.floor;
  }

  /** Drops a bounded number of the jobs that retention or DeleteRecords removed. */
  followLogStart(): void {
    if (!this.isBehindLogStart) return;
    const { partition, leadership } = this.#place;
    const { logStart } = partition.history;
    const jobs = this.#jobs.dropBelow(logStart, leadership.leaderEpoch);
    this.#countLoss(jobs, "deleted");
    this.#unloggedLoss += jobs;
    if (this.isBehindLogStart) return;
    this.#logLoss(this.#unloggedLoss, "deleted", `the log now starts at offset ${logStart}`);
    this.#unloggedLoss = 0;
  }

  reportLoss(jobs: number, cause: LossCause, reason: string): void {
    this.#countLoss(jobs, cause);
    this.#logLoss(jobs, cause, reason);
  }

  /**
   * Turns the next log read into jobs. If another read is in progress, only waits for that read.
   * @param options.isAhead whether the new jobs queue up behind undelivered ones. Then only records with
   *   a positive priority are cached, since the rest are not needed soon.
   * @throws {ClusterError} if the log cannot be read.
   */
  scan({ isAhead = false }: { readonly isAhead?: boolean } = {}): Reading {
    return this.#reading ?? this.#start(this.#scan(this.#jobs.head.readOffset, isAhead));
  }

  /** Makes one read for `steps`, while it `isBehind`. It waits and fails as `scan` does. */
  followSteps(): Reading {
    return this.#reading ?? this.#start(this.#followSteps());
  }

  /**
   * Reads the record of the job at `offset` into the cache, or ends the job if its record is gone. If
   * another read is in progress, only waits for that read, so the caller must check the cache again.
   * @throws {ClusterError} if the log cannot be read.
   */
  fetch(offset: number): Reading {
    if (this.#reading !== undefined) return this.#reading;
    const { logStart } = this.#place.partition.log;
    // Groups that filter by a header share their reads, and a read from the object store costs the same at any size.
    const isOwnRead = this.#filter.tag === undefined && offset >= logStart;
    if (isOwnRead && this.#scattered.isScattered(offset, this.#context.broker.clock.wallMs()))
      return this.#scattered.fetch(offset, logStart);
    const isRanked = this.#filter.tag === undefined && this.#jobs.hasPriorities;
    return this.#start(isRanked ? this.#fetchSelected(offset, readBytes) : this.#fetch(offset));
  }

  /** Previews the jobs in one read from the offset `from`, without adding them to the queue. */
  async peek(
    from: number,
    isWanted: (record: RecordRun) => boolean = () => true,
  ): Promise<{ readonly jobs: NewJob[]; readonly nextOffset: number }> {
    const { runs, nextOffset } = await this.#readRuns(from, this.#filter.tag);
    this.#place.signal.throwIfAborted();
    const records = runs.flatMap((run) => (isJob(run) ? run.split() : [])).filter(isWanted);
    const jobs = this.#toJobs(records).filter(({ ending }) => ending === undefined);
    return { jobs, nextOffset: Math.max(nextOffset, this.#place.partition.history.logStart) };
  }

  #countLoss(jobs: number, cause: LossCause): void {
    if (jobs === 0) return;
    this.#context.metrics.lost.add(jobs, { cause });
    // Compaction removes superseded records by design.
    this.#jobs.noteRemoved(jobs, cause === "compacted" ? undefined : this.#context.broker.clock.wallMs());
  }

  #logLoss(jobs: number, cause: LossCause, reason: string): void {
    if (jobs === 0) return;
    this.#place.logger[cause === "compacted" ? "debug" : "warn"]("queue lost unfinished jobs", { jobs, cause, reason });
  }

  get #filter(): Filter {
    const text = this.#jobs.settings["share.filter"];
    if (text !== this.#compiled.text) {
      // The scanner has seen only the records that matched the old filter.
      if (this.#compiled.tag !== undefined) this.backlogScanner.restart();
      this.#compiled = text === "" ? { text } : { text, matches: compileJobFilter(text), tag: tagOfJobFilter(text) };
    }
    return this.#compiled;
  }

  /**
   * Turns records into new jobs, and marks the jobs that the queue's filter excludes.
   * @param runs sequences of consecutive, similar records. Each yields one `NewJob`, which stands for
   *   all its records. If the queue has a filter, each sequence must be a single record.
   * @param areTagged whether the log read has already selected the records by the header value that the
   *   filter asks for (see `TaggedReads`).
   */
  #toJobs(runs: readonly RecordRun[], areTagged = false): NewJob[] {
    const { clock } = this.#context.broker;
    const { delayMsMax } = this;
    const nowMs = clock.wallMs();
    const { matches } = this.#filter;
    return runs.map((run) => {
      const plain = toJob(run, delayMsMax, nowMs);
      const checked = run.defect === undefined ? plain : { ...plain, isDelayed: false, cause: run.defect.cause };
      const job = run.rules.length > 0 ? this.#rules.addTo(checked, run, nowMs) : checked;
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
    const isBulk = this.#hasLargeRecords && this.#context.cacheBudget.allowsBulkReads;
    const read = yield* this.#read(from, tag, isBulk ? bulkReadBytes : readBytes);
    this.#hasLargeRecords = byteLengthOf(read.chunks ?? []) >= (read.nextOffset - from) * bulkRecordBytesMin;
    const { leaderEpoch, bytes, corruption, skipped = 0 } = read;
    if (this.#jobs.head.readOffset !== from || read.nextOffset <= from) return;
    if (tag !== undefined && tag !== this.#filter.tag) return;
    const separated = read.runs.every(isJob) ? undefined : separateCancels(read);
    let { runs, nextOffset } = separated ?? read;
    const filter = this.#filter;
    if (filter.matches !== undefined) runs = runs.flatMap((run) => run.split());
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
    if (separated !== undefined && !(yield* this.steps.follow(read.runs, nextOffset))) return;
    const cancels = separated?.cancels.filter(({ offset }) => offset < nextOffset);
    const cancelled = cancels?.length ? yield* awaited(this.#tracker.findCancelled(cancels)) : noOffsets;
    if (cancelled === undefined || this.#jobs.head.readOffset !== from) return;
    this.steps.pass(separated === undefined ? [] : read.runs, nextOffset);
    const isSoon = isAhead ? isUrgent : isDue;
    const soon = jobs.every(isSoon) ? runs : runs.filter((_, at) => isSoon(jobs[at]!));
    this.#reservation.exclude(jobs, this.#context.broker.metadata.image.featureLevel);
    this.#jobs.append(jobs, nextOffset, leaderEpoch);
    // The filter may have changed during the claims, and a repair cannot tell what a former filter has excluded.
    if (filter.matches !== undefined && filter !== this.#filter) this.#jobs.skipped.forgetBelow(nextOffset);
    this.#jobs.countFiltered(skipped);
    this.#cache.add(soon, bytes, read.chunks);
    for (const offset of cancelled) this.#jobs.edits.change(offset, "cancel", this.#context.broker.clock.wallMs());
    if (corruption !== undefined) this.reportLoss(nextOffset - from, "corrupt", corruption);
  }

  *#followSteps(): Task<void> {
    const from = this.steps.position;
    const { runs, nextOffset, chunks = [] } = yield* this.#read(from, undefined);
    if (this.steps.position === from) yield* this.steps.follow(runs, nextOffset);
    releaseAll(chunks);
  }

  *#fetch(offset: number): Task<void> {
    const { tag } = this.#filter;
    const found = yield* this.#read(offset, tag);
    // The job may date from an earlier filter.
    const isComplete = tag === undefined || found.runs[0]?.offset === offset;
    const read = isComplete ? found : yield* this.#read(offset, undefined);
    this.#cache.add(read.runs, read.bytes, read.chunks, (cached) => this.#jobs.has(cached));
    this.#dropMissing(offset, read);
  }

  *#fetchSelected(offset: number, bytesMax: number): Task<void> {
    const { select, keep } = this.#selection.begin(offset, this.#context.broker.clock.wallMs());
    const read = yield* this.#read(offset, undefined, bytesMax, select);
    keep(read);
    // Only a read of all records shows which ones are gone.
    if (this.#cache.get(offset) === undefined && this.#jobs.has(offset)) yield* this.#fetch(offset);
  }

  /**
   * Drops the jobs from `offset` on whose records a log read has shown to be gone, through compaction or
   * corruption.
   */
  #dropMissing(offset: number, { runs, nextOffset, corruption }: TaggedRecords): void {
    if (nextOffset <= offset || runs[0]?.offset === offset) return;
    const gone = this.#jobs.edits.drop(offset, runs[0]?.offset ?? nextOffset).dropped;
    const cause = corruption === undefined ? "compacted" : "corrupt";
    this.reportLoss(gone, cause, corruption ?? `offset ${offset} has no record`);
  }

  /** Reads committed records from the offset `from`, and remembers a failure for the queue's status. */
  *#read(from: number, tag: JobTag | undefined, bytesMax?: number, select?: RecordSelector): Task<TaggedRecords> {
    let read: TaggedRecords;
    try {
      const reading = this.#readRuns(from, tag, bytesMax, select);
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

  #readRuns(
    from: number,
    tag: JobTag | undefined,
    bytesMax = readBytes,
    select?: RecordSelector,
  ): TaggedRecords | Promise<TaggedRecords> {
    const { partition, leadership } = this.#place;
    const { clock, compression } = this.#context.broker;
    const reading =
      tag === undefined
        ? readCommittedRecords(partition, leadership, from, compression, clock, bytesMax, select)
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

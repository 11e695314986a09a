// One partition's part of an acquire request: finds the best jobs for the worker, and locks them.

import type { AcquiredRange, AcquireRequest } from "@varve/api";
import { concurrencyMaxOf, hashText, type Instant, reopenedEpochOf, type Selection } from "@varve/coordinators";
import { appended, failureOf, type Offset, type QueueSettings, queueHeaders } from "@varve/model";
import { attributesOf, baseOffsetOf, codecOf, lastOffsetOf } from "@varve/record";
import { type Clock, isLeased, releaseAll, retain, slabBytesMin, sleep, type Task, turn } from "@varve/runtime";
import type { LoadedQueue } from "../loaded/loaded-queue.ts";
import { instant } from "../queue-context.ts";
import type { Reading } from "../reading/queue-source.ts";
import type { SlowRead } from "../reading/slow-read.ts";
import type { LockedRange, RecordRun } from "../records/record-run.ts";

/** What an acquire request may still add to its response. All its partitions deduct from the same budget. */
export interface AcquireBudget {
  records: number;
  bytes: number;
  /** The number of jobs that the request has locked so far. */
  acquired: number;
  /** The uncompressed size of the records that the request has locked so far. */
  acquiredBytes: number;
  /** The number of log reads left for finding unread jobs of a higher priority. */
  reads: number;
}

/**
 * The deadline until which one acquire request waits for object store reads and for former partitions, shared by all
 * its partitions.
 */
export interface RemoteWait {
  /** The deadline in monotonic time. It is unset until the request's first such wait. */
  untilMs?: number;
}

interface GrowingRange extends LockedRange {
  lastOffset: Offset;
  readonly recordRuns: RecordRun[];
}

/** The most log reads and index searches in one `lockJobs` call, so that a long search cannot delay a response. */
const stepsMax = 16;
/** How long reads from the object store may delay an acquire response, in total over its partitions. */
const remoteWaitMsMax = 100;
/**
 * The number of jobs from which an acquire request counts as large. A large request takes many jobs
 * from few partitions instead of an equal share from each, since every partition in a response needs
 * its own write to store its locks.
 */
export const bulkRecordsMin = 256;
/**
 * The most jobs that a large acquire response may leave out, as a fraction of the jobs that it has, in
 * order to end at a batch boundary. A whole batch is sent as stored, whereas part of one needs a new
 * checksum.
 */
const unusedShareMax = 1 / 8;
/**
 * The size from which an acquire response may stop at a batch boundary, although more jobs were
 * requested and are ready. The SDK takes a response of 512 KiB or more as a sign that the queue has a
 * backlog. This value is higher, so that a shortened response still gives that sign.
 */
const earlyEndBytesMin = 655_360;

/**
 * One partition's part of an acquire request: finds the best jobs for the consumer, and locks them.
 *
 * It collects jobs in `acquired` until `close`. Jobs that then go into no response must be given back
 * with `returnJobs` or `withdraw`, or they would wait until their locks expire.
 */
export class PartitionAcquire {
  readonly queue: LoadedQueue;
  /** The jobs that this request has locked in the partition. */
  acquired: GrowingRange[] = [];
  /** Whether the response tells the worker to run fewer jobs at once, to isolate a job that may crash workers. */
  hasSuspects = false;
  /**
   * The queue's settings when this request began to select jobs. If they change before the response is
   * sent, the jobs are selected again.
   */
  settings: QueueSettings | undefined;
  error: unknown;
  /**
   * The priority of the job that this partition would deliver next, by which the request chooses among
   * its partitions. `lookAhead` updates it. -Infinity after an error.
   */
  priority = 0;
  /**
   * The high watermark when the request began to choose jobs. Once it has a job, it turns no later record into one.
   * That can take a call to the coordinator, during which a steady sender appends the next.
   */
  logEnd = 0;
  readonly selection: Selection;
  readonly #request: AcquireRequest;
  readonly #clock: Clock;
  readonly #isSuperseded: () => boolean;
  readonly #remoteWait: RemoteWait;
  /**
   * How many times the member had reported which jobs it has received, when this request locked its
   * first job. Each report requeues the member's other locked jobs. So if the count
   * (`LoadedQueue.listings`) has risen since, this request's jobs are already requeued, and must not be
   * requeued again.
   */
  #listings = 0;
  /** How many times the member had reported which jobs it has received, when this request arrived. */
  readonly #listingsAtStart: number;
  /**
   * Whether an unread record may still cancel a job, because this request ran out of log reads, or the record came
   * after its search.
   */
  #mayMissCancels = false;
  #isClosed = false;
  /**
   * The pooled buffers with the acquired records. This request keeps a reference to each, because the
   * cache may evict them, and the pool reuse them, while the response waits for its locks to be stored.
   */
  #retained: Uint8Array[] = [];

  /**
   * Prepares to acquire from `queue`. Call `close` afterwards, to release the request's filter.
   * @param isSuperseded whether a retry has replaced the request, which must then leave the member's
   *   locks alone.
   * @throws {ClusterError} if the filter is invalid, or too many different filters are in use.
   */
  constructor(
    queue: LoadedQueue,
    request: AcquireRequest,
    clock: Clock,
    isSuperseded: () => boolean,
    remoteWait: RemoteWait,
  ) {
    const { filter, jobsPerKey = 1, follows, memberId } = request;
    this.queue = queue;
    this.#request = request;
    this.#clock = clock;
    this.#isSuperseded = isSuperseded;
    this.#remoteWait = remoteWait;
    this.selection = {
      view: filter === undefined ? undefined : queue.filters.open(filter),
      keyBatching: jobsPerKey > 1 ? { jobsPerKey } : undefined,
      ignoresLaterLocks: request.ignoresLaterLocks,
      follows: follows && {
        owner: hashText(memberId),
        offsets: follows
          .filter(({ partition }) => partition === queue.place.partition.id.partition)
          .map(({ offset }) => offset),
      },
    };
    this.#listingsAtStart = queue.listings.of(request.memberId);
  }

  /**
   * Whether the worker has reported its jobs since this request arrived, which it does only after giving the
   * request up. The request's connection may be dead, so jobs sent there would wait for their locks to expire.
   */
  get isAbandoned(): boolean {
    return this.queue.listings.of(this.#request.memberId) > this.#listingsAtStart;
  }

  get hasWork(): boolean {
    return this.queue.hasWork(this.selection);
  }

  close(): void {
    const { filter } = this.#request;
    if (filter !== undefined && !this.#isClosed) this.queue.filters.close(filter, this.#clock.monotonicMs());
    this.#isClosed = true;
  }

  /**
   * Reads the log while an unread record may cancel a job, or have a higher priority than the next known job, and
   * sets `priority`.
   */
  *lookAhead(budget: AcquireBudget): Task<void> {
    const { queue } = this;
    const { heldCancels } = queue.source;
    this.settings ??= queue.jobs.settings;
    try {
      heldCancels.prune();
      // An unreadable record holds no earlier job back.
      let canSearchHeld = true;
      let canRead = true;
      // A transaction can commit during any read, so this ends only when neither search has anything left.
      for (let step = 0; budget.reads > 0; step += 1, budget.reads -= 1) {
        const isHeld: boolean = canSearchHeld && heldCancels.hasUnread;
        try {
          const reading = isHeld ? heldCancels.step() : canRead && queue.source.hasUnread && this.#readAhead();
          if (reading === false) break;
          if (reading !== undefined) yield reading;
          canRead &&= isHeld || !(queue.slowRead.isPending || queue.slowBacklogScan.isPending);
        } catch (error) {
          failureOf(error);
          if (isHeld) canSearchHeld = false;
          else canRead = false;
        }
        // A turn lets more records in, so both searches must be able to catch up before the next.
        if (step % 3 === 2) yield turn(this.#clock);
      }
      this.#mayMissCancels = budget.reads === 0 && (queue.mayHaveUnreadCancels || heldCancels.hasUnread);
      this.priority = this.#nextPriority(queue.advance());
    } catch (error) {
      this.fail(error);
    }
  }

  /** Stops acquiring from this partition. If jobs are locked already, they are delivered instead of the error. */
  fail(error: unknown): void {
    this.priority = Number.NEGATIVE_INFINITY;
    if (this.acquired.length === 0) this.error = error;
  }

  /**
   * Locks up to `count` jobs with a priority of at least `priorityMin`, and deducts them from the budget.
   * @throws {ClusterError} if a read fails. The jobs locked until then stay in `acquired`.
   */
  *lockJobs(count: number, priorityMin: number, budget: AcquireBudget): Task<void> {
    const { queue, selection } = this;
    const { jobs, source, movedKeys } = queue;
    const { memberId, lockMs, concurrency } = this.#request;
    const lock = jobs.locker(memberId, selection, lockMs);
    const recordsLeft = Math.max(0, budget.records - count);
    for (let step = 0; step < stepsMax; step += 1) {
      const now = queue.advance();
      if (queue.isSuspended || this.#isSuperseded()) return;
      const grown = movedKeys.topic;
      let job = jobs.next(now, selection);
      for (; job !== undefined; job = jobs.next(now, selection)) {
        if (job.priority < priorityMin) return;
        const cached = source.cachedRun(job.offset);
        if (cached === undefined) break;
        if (source.heldCancels.hasAny && source.heldCancels.cancels(job.offset, cached)) {
          jobs.edits.change(job.offset, "cancel", now.wallMs);
          continue;
        }
        if (grown !== undefined && movedKeys.parks(grown, job, cached, now.monotonicMs)) continue;
        if (this.#mayMissCancels && this.#isCancellable(cached)) return;
        if (budget.acquired > 0 && this.#fitting(cached, job.offset, 1, budget) === 0) {
          // A few more jobs from another partition would not pay for its state write.
          if (budget.acquired >= bulkRecordsMin) budget.records = 0;
          return;
        }
        const concurrencyMax = concurrencyMaxOf(job, jobs.settings, concurrency !== undefined);
        const isAdmitted = this.#admit(concurrencyMax, budget);
        if (this.hasSuspects) queue.suspectMs = now.monotonicMs;
        if (!isAdmitted) return;
        const isSuspect = concurrencyMax < Number.POSITIVE_INFINITY;
        const alike =
          isSuspect || source.heldCancels.hasAny ? 1 : jobs.runLength(job, budget.records - recordsLeft, selection);
        const jobsBefore = budget.acquired;
        const runs = this.#takeRecords(job.offset, alike, budget);
        const deliveryCount = lock(job, now, concurrencyMax === 1, budget.acquired - jobsBefore);
        for (let at = 0; at < runs.length; at += 1)
          this.#add(runs[at]!, deliveryCount, reopenedEpochOf(job), jobsBefore + runs[at]!.offset - job.offset);
        queue.lastServedMs = now.monotonicMs;
        if (budget.records <= recordsLeft) return;
      }
      const offset = job?.offset;
      if (offset === undefined && !this.hasWork) {
        const asking = grown && budget.acquired === 0 && this.#awaitFormerPartitions();
        if (!asking) return;
        yield asking;
        continue;
      }
      const isAtEnd = offset === undefined && jobs.head.readOffset >= this.logEnd;
      if (isAtEnd && budget.acquired > 0 && !jobs.hasCandidates(now, selection.view)) return;
      if (step > 1) yield turn(this.#clock);
      const reading = this.#readFor(offset);
      if (reading !== undefined) yield reading;
      if (queue.slowRead.isPending) return;
      if (offset === undefined)
        this.#mayMissCancels ||= source.backlogScanner.mayFindCancels || source.heldCancels.hasUnread;
    }
  }

  /** Only a queue object, whose topic has its name, can cancel in a transaction. */
  #isCancellable({ rules }: RecordRun): boolean {
    const { groupId, partition } = this.queue.place;
    return groupId === partition.topicName && rules.some(({ key }) => key === queueHeaders.jobId);
  }

  /** Lets the pool reuse the buffers of the acquired records, which must not be read afterwards. */
  releaseRecords(): void {
    releaseAll(this.#retained);
    this.#retained.length = 0;
  }

  commit(): Promise<void> {
    return this.queue.commit().catch((error) => {
      this.error = error;
    });
  }

  /** Gives back all locked jobs and their rate-limit permits, because no response will carry them. */
  withdraw(): void {
    for (const { firstOffset, lastOffset } of this.acquired)
      this.queue.throttle.returned(firstOffset, lastOffset, true, this.#clock.monotonicMs());
    this.returnJobs();
    this.releaseRecords();
  }

  /**
   * Requeues jobs that this request has locked in the partition but will not send, without counting a
   * delivery.
   * @param kept how many jobs the whole request keeps. They are the first that it locked, in whichever
   *   partitions.
   */
  returnJobs(kept = 0): void {
    const { queue } = this;
    const ranges: AcquiredRange[] = [];
    this.acquired = this.acquired.flatMap((run) => {
      const end = (run.firstOffset + Math.max(0, kept - run.jobsBefore)) as Offset;
      if (end > run.lastOffset) return run;
      ranges.push({ ...rangeOf(run), firstOffset: end });
      const recordRuns = run.recordRuns.flatMap((records) =>
        records.offset < end ? records.slice(records.offset, end) : [],
      );
      return recordRuns.length === 0 ? [] : { ...run, lastOffset: (end - 1) as Offset, recordRuns };
    });
    if (queue.place.signal.aborted || ranges.length === 0 || this.#isSuperseded()) return;
    // The member has since reported which jobs it received, and that requeued these. Requeuing them again could
    // end their next delivery.
    if (queue.listings.of(this.#request.memberId) !== this.#listings) return;
    const now = instant(this.#clock);
    for (const range of ranges)
      queue.jobs.acknowledge(this.#request.memberId, { ...range, action: { kind: "return", isUnstarted: true } }, now);
    queue.commit().catch(failureOf);
  }

  /**
   * Collects the cached records of up to `count` jobs from the offset `first` on, and deducts them from
   * the response's budget. Stops at a record that is not cached or does not fit. The record at `first`
   * must be cached, and is included even if it exceeds the budget.
   */
  #takeRecords(first: number, count: number, budget: AcquireBudget): RecordRun[] {
    let runs: RecordRun[] = [];
    for (let offset = first; offset < first + count;) {
      const cached = this.queue.source.cachedRun(offset);
      const fitting = cached === undefined ? 0 : this.#fitting(cached, offset, first + count - offset, budget);
      if (fitting === 0 && offset > first) break;
      const run = cached!.slice(offset, offset + Math.max(1, fitting));
      runs = appended(runs, run);
      budget.records -= run.count;
      budget.bytes -= run.sizeBytes;
      budget.acquired += run.count;
      budget.acquiredBytes += run.sizeBytes;
      offset = run.end;
    }
    return runs;
  }

  /**
   * How many of the consecutive records in `run`, from `offset` on and at most `count`, the acquire response
   * should take. A whole batch is sent as stored, whereas each part of a divided one needs a new checksum. So a
   * large response that is nearly full takes nothing from a batch that would not fit.
   */
  #fitting(run: RecordRun, offset: number, count: number, budget: AcquireBudget): number {
    const { bytes } = run.batch;
    // Only SDK workers state their concurrency. Other consumers take any short response for the end of the backlog.
    const mayEndEarly = this.#request.concurrency !== undefined && budget.acquiredBytes >= earlyEndBytesMin;
    if (mayEndEarly && bytes.length >= slabBytesMin && codecOf(attributesOf(bytes, 0)) === "none") {
      const recordsLeft = lastOffsetOf(bytes, 0) + 1 - offset;
      const space = Math.min(budget.records, (budget.bytes * run.count) / run.sizeBytes);
      const startsBatch = offset === baseOffsetOf(bytes, 0);
      if (startsBatch && space < recordsLeft && space <= budget.acquired * unusedShareMax) return 0;
    }
    return run.countWithin(offset, count, budget.bytes);
  }

  /** The priority of the job that would be locked next, or 0 if no such job has been read yet. */
  #nextPriority(now: Instant): number {
    return this.queue.jobs.next(now, this.selection)?.priority ?? 0;
  }

  /**
   * Starts one log read in search of a record that cancels a job, or of a job with a higher priority than the next
   * known job.
   * @returns false if the unread records have neither, or no more can be read.
   */
  #readAhead(): Reading | false {
    const { queue } = this;
    const { jobs, source } = queue;
    const scanner = source.backlogScanner;
    const { readOffset } = jobs.head;
    const now = queue.advance();
    if (
      queue.canScan &&
      (!jobs.hasCandidates(now, this.selection.view) || this.#nextPriority(now) < 0) &&
      readOffset < this.logEnd
    )
      return this.#read(queue.slowRead, () => queue.scan());
    if (!queue.canReadAhead) return false;
    if (readOffset < Math.min(this.logEnd, Math.max(scanner.priorityEnd, scanner.cancelEnd)))
      return this.#read(queue.slowRead, () => queue.scan({ isAhead: true }));
    // The scanner needs no coordinator, and `heldCancels` applies the later cancels that it finds.
    const isDue = Math.max(readOffset, scanner.position) < this.logEnd ? scanner.hasUnread : scanner.mayFindCancels;
    return isDue && this.#read(queue.slowBacklogScan, () => scanner.step());
  }

  /**
   * Reads the record of the job at `offset` into the cache. Without an offset, reads new jobs if none is
   * ready.
   */
  #readFor(offset: number | undefined): Reading {
    const { queue } = this;
    if (offset !== undefined) return this.#read(queue.slowRead, () => queue.source.fetch(offset));
    if (queue.jobs.hasCandidates(queue.advance(), this.selection.view) || !queue.canScan) return undefined;
    return this.#read(queue.slowRead, () => queue.scan());
  }

  /**
   * Starts a log read. If it may go to the object store, waits for it only until the request's shared
   * deadline.
   */
  #read(slow: SlowRead, start: () => Reading): Reading {
    const { config, log } = this.queue.place.partition;
    if (!config["remote.storage.enable"] || this.queue.jobs.head.floor >= log.logStart) return start();
    const nowMs = this.#clock.monotonicMs();
    this.#remoteWait.untilMs ??= nowMs + remoteWaitMsMax;
    return slow.run(async () => start(), Math.max(0, this.#remoteWait.untilMs - nowMs));
  }

  /**
   * Lets a request that cannot wait for jobs see whether the keys that it has just parked are free. Such a consumer
   * takes an empty response for an empty queue.
   */
  #awaitFormerPartitions(): Promise<unknown> | undefined {
    const { movedKeys } = this.queue;
    if (this.#request.maxWaitMs !== 0 || !movedKeys.hasNewKeys) return undefined;
    this.#remoteWait.untilMs ??= this.#clock.monotonicMs() + remoteWaitMsMax;
    const isAwaited = () => movedKeys.hasNewKeys && this.#clock.monotonicMs() < this.#remoteWait.untilMs!;
    const wait = async () => {
      while (isAwaited()) await sleep(this.#clock, 1);
    };
    return isAwaited() ? wait() : undefined;
  }

  #add(run: RecordRun, deliveryCount: number, reopenedEpoch: number | undefined, jobsBefore: number): void {
    const { bytes } = run.batch;
    if (this.#retained.at(-1) !== bytes && isLeased(bytes)) {
      retain(bytes);
      this.#retained = appended(this.#retained, bytes);
    }
    const last = this.acquired.at(-1);
    if (last === undefined) this.#listings = this.queue.listings.of(this.#request.memberId);
    const lastOffset = (run.end - 1) as Offset;
    const isNext =
      last?.deliveryCount === deliveryCount &&
      last.reopenedEpoch === reopenedEpoch &&
      last.lastOffset === run.offset - 1 &&
      jobsBefore - last.jobsBefore === run.offset - last.firstOffset;
    if (isNext) {
      last.recordRuns.push(run);
      last.lastOffset = lastOffset;
    } else {
      const firstOffset = run.offset as Offset;
      this.acquired = appended(this.acquired, {
        firstOffset,
        lastOffset,
        deliveryCount,
        reopenedEpoch,
        recordRuns: [run],
        jobsBefore,
      });
    }
  }

  /**
   * Decides whether a job can join the response, if its worker may run at most `concurrencyMax` jobs at
   * once. That limit is finite for a job suspected of crashing workers. Admitting such a job shrinks the
   * budget to match.
   */
  #admit(concurrencyMax: number, budget: AcquireBudget): boolean {
    if (concurrencyMax === Number.POSITIVE_INFINITY) return true;
    const { concurrency = 1 } = this.#request;
    this.hasSuspects ||= concurrency === 1 || concurrencyMax < concurrency;
    if (concurrencyMax < concurrency || concurrencyMax <= budget.acquired) return false;
    budget.records = Math.min(budget.records, concurrencyMax - budget.acquired);
    return true;
  }
}

export function rangeOf({ firstOffset, lastOffset, deliveryCount }: LockedRange): AcquiredRange {
  return { firstOffset, lastOffset, deliveryCount };
}

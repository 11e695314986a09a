// One group's queue in one partition that this broker leads: connects its jobs to the log, the
// coordinator, the waiting consumers and the clock.

import type { QueueConfig, QueuePartitionStatus } from "@varve/api";
import { type Instant, JobQueue, queueFills, type Selection, Spiller } from "@varve/coordinators";
import { ClusterError, failureOf, featureLevels, type Offset, parseQueueConfig } from "@varve/model";
import { type Timer, turn } from "@varve/runtime";
import { QueueCapacity } from "../capacity/queue-capacity.ts";
import { DeadLetters } from "../dead-letters/dead-letters.ts";
import { MovedKeys } from "../growth/moved-keys.ts";
import { JobTracker } from "../jobs/job-tracker.ts";
import { queueIdleMsMax, queueIdleMsMin, queueTickMs } from "../limits.ts";
import { instant, type QueueContext, type QueuePlace } from "../queue-context.ts";
import { BackgroundReads } from "../reading/background-reads.ts";
import { QueueSource, type Reading } from "../reading/queue-source.ts";
import { ScanPace } from "../reading/scan-pace.ts";
import { SlowRead } from "../reading/slow-read.ts";
import { RecordCache } from "../records/record-cache.ts";
import type { LockedRange } from "../records/record-run.ts";
import { EffectiveConfig } from "../state/inherited-config.ts";
import { Reservation } from "../state/reservation.ts";
import { ReservationHandover } from "../state/reservation-handover.ts";
import { StateWriter } from "../state/state-writer.ts";
import { FilterViews } from "./filter-views.ts";
import { LatestRequests } from "./latest-requests.ts";
import { StatusReader } from "./status-reader.ts";
import { Throttle } from "./throttle.ts";

export interface LoadedQueueOptions {
  /**
   * The fencing token that the coordinator issued with the queue's stored state. Every write of that
   * state must carry it.
   */
  readonly stateEpoch: number;
  readonly config: QueueConfig;
  /** Whether the coordinator has recently rejected the group's state for lack of space. */
  isThrottled(): boolean;
  /** Removes the queue from the broker's memory, and fails its pending requests. */
  unload(reason: unknown): void;
}

/** The most log reads in one `readAhead` call, so that a long backlog does not hold back a response. */
const readAheadStepsMax = 256;
/**
 * How many records a queue may turn into jobs before it must store its state. A write encodes all new
 * jobs in one step, so without this limit it would block the event loop.
 */
const unstoredRecordsMax = 16_384;
/**
 * The longest that a leader waits before it stores the locks of jobs that it has already delivered. A
 * short job is acknowledged within this time, so one write stores both its lock and its ack.
 */
const reservedStoreMs = 25;

/**
 * The in-memory state of one group's queue in one partition, on the partition's leader.
 *
 * It is *loading* until `activate`, then *active*, and *unloaded* for good once `place.signal` aborts.
 * That happens when leadership ends, a state write fails or the queue is idle.
 *
 * Changes apply in memory at once, and a crash would undo them. So a caller must await `commit` before it
 * responds to a client, unless `deliversUnstored` has returned true.
 */
export class LoadedQueue {
  readonly place: QueuePlace;
  readonly jobs: JobQueue;
  readonly source: QueueSource;
  readonly capacity: QueueCapacity;
  /** Tracks a read of job records from the object store that requests have stopped waiting for. */
  readonly slowRead: SlowRead;
  /**
   * Tracks a slow object store read that searches unread records for priorities and expiry times. The
   * read continues in the background once requests have stopped waiting for it.
   */
  readonly slowBacklogScan: SlowRead;
  readonly filters: FilterViews;
  readonly tracker: JobTracker;
  readonly handover: ReservationHandover;
  readonly movedKeys: MovedKeys;
  readonly throttle: Throttle = new Throttle();
  /**
   * By member id, how many times the member has reported which jobs it has received, as it does after a
   * reconnect. Each report requeues the member's other locked jobs. A pending acquire request that sees
   * the count rise knows that its jobs are already requeued.
   */
  readonly listings: LatestRequests = new LatestRequests();
  readonly #context: QueueContext;
  readonly #options: LoadedQueueOptions;
  readonly #cache: RecordCache;
  readonly #writer: StateWriter;
  readonly #reservation: Reservation;
  readonly #deadLetters: DeadLetters;
  readonly #background: BackgroundReads;
  readonly #statuses: StatusReader;
  readonly #pace: ScanPace;
  /**
   * The acquire requests that wait for jobs, oldest first: each one's wake function, with the jobs it may
   * receive. A wake function removes its own entry.
   */
  readonly waiters: Map<() => void, Selection> = new Map();
  /** When a job was last locked, in monotonic time. */
  lastServedMs = 0;
  /**
   * The monotonic time at which a worker was last given fewer jobs than it asked for, to isolate a job
   * suspected of crashing workers.
   */
  suspectMs: number = Number.NEGATIVE_INFINITY;
  readonly #config: EffectiveConfig;
  #timer: { readonly handle: Timer; readonly atMs: number } | undefined;
  #lastUseMs = 0;

  constructor(context: QueueContext, place: QueuePlace, options: LoadedQueueOptions) {
    this.place = place;
    this.#context = context;
    this.#options = options;
    this.#config = new EffectiveConfig(context.broker, options.config);
    this.movedKeys = new MovedKeys(context, this);
    this.#pace = new ScanPace(context.broker, this);
    this.#cache = new RecordCache(context.cacheBudget);
    this.jobs = new JobQueue(parseQueueConfig(this.#config.current), {
      count: (event, jobs) => context.metrics.jobs.add(jobs, { event }),
      finished: (offset, ending, isTracked, last) => {
        this.#cache.delete(offset);
        this.throttle.finished(offset);
        if (isTracked) this.tracker.finished(offset, ending, last);
      },
      admitted: (offset, entry) => this.tracker.admitted(offset, entry),
      succeededBy: (offset, nextOffset) => this.tracker.succeededBy(offset, nextOffset),
    });
    const { clock, memory } = context.broker;
    const loadedMs = clock.monotonicMs();
    const spiller: Spiller = new Spiller(context.spill, {
      spillableBytes: () => this.jobs.spillableBytes,
      spill: (scratch) => this.jobs.spill(scratch),
      resume: () => (spiller.isLoading ? context.capacity.account(this.capacity) : this.changed()),
    });
    this.capacity = new QueueCapacity(place, this.jobs, {
      spiller,
      clock,
      gate: memory.gate("queues"),
      lastServedMs: () => Math.max(this.lastServedMs, loadedMs),
      isThrottled: options.isThrottled,
    });
    this.tracker = new JobTracker(context, place, { ...options, commit: () => this.commit() });
    this.slowRead = new SlowRead(context.broker.clock, () => this.wakeNext());
    this.slowBacklogScan = new SlowRead(context.broker.clock, () => this.wakeNext());
    this.#reservation = new Reservation(this.jobs, place);
    this.source = new QueueSource(context, place, this.jobs, this.#cache, this.tracker, this.#reservation);
    this.filters = new FilterViews(this.jobs, this.#cache);
    this.#writer = new StateWriter(context, this, this.#reservation, {
      ...options,
      written: ({ config, fill }) => {
        const wasFull = this.capacity.coordinatorFill >= queueFills.rejectsDelayed;
        this.capacity.coordinatorFill = fill;
        this.#configure(config);
        if (wasFull || fill >= queueFills.rejectsDelayed) this.changed();
      },
    });
    this.handover = new ReservationHandover(context, this, this.#reservation, this.#writer);
    this.#deadLetters = new DeadLetters(context, place, this.jobs, this.source, () => this.commit());
    this.#background = new BackgroundReads(clock, this);
    this.#statuses = new StatusReader(context, this, this.#deadLetters, this.#background.backlog);
    place.signal.addEventListener("abort", () => {
      context.capacity.update(this.capacity);
      // The close is deferred, because the other listeners of this signal still read the jobs.
      clock.defer(() => spiller.close());
    });
  }

  /** Starts the queue's timers and listeners. Call once its stored state is restored. */
  activate(): void {
    const { partition, signal } = this.place;
    signal.throwIfAborted();
    const stopListening = partition.onChange(() => {
      // The wait for the next write starts as soon as a record arrives, even before its job is delivered.
      if (this.#reservation.isOpen) this.#storeSoon();
      this.wakeNext();
      this.#background.start();
    });
    signal.addEventListener("abort", () => {
      stopListening();
      this.#timer?.handle.cancel();
      this.#background.expiries.stop();
      this.movedKeys.clear();
      this.#cache.clear();
      for (const wake of this.waiters.keys()) wake();
      this.handover.release().catch(failureOf);
    });
    this.#writer.loaded();
    this.#followSkipped();
    this.capacity.spiller.isLoading = false;
    this.markUsed();
  }

  /**
   * Decides whether newly locked jobs may be sent before their locks are stored. They may if the stored
   * state already marks their offsets as possibly delivered (see `Reservation`). If so, this schedules
   * the write of the locks. If not, the caller must await `commit`.
   * @param owner the hash of the member id, or `unknownOwner` for an SDK worker.
   */
  deliversUnstored(ranges: readonly LockedRange[], owner: number): boolean {
    const { clock } = this.#context.broker;
    if (this.place.signal.aborted) return false;
    if (this.#context.isDraining || !this.#reservation.tryRecordDelivery(ranges, owner, clock.monotonicMs()))
      return false;
    this.#storeSoon();
    this.changed();
    return true;
  }

  markUsed(): void {
    this.#lastUseMs = this.#context.broker.clock.monotonicMs();
  }

  /**
   * Applies the passage of time: drops jobs whose records were deleted, expires locks and readies due
   * jobs.
   * @returns the current time.
   * @throws {ClusterError} if the queue is unloaded.
   */
  advance(): Instant {
    this.place.signal.throwIfAborted();
    const now = instant(this.#context.broker.clock);
    this.source.followLogStart();
    if (this.waiters.size > 0) this.jobs.times.noteUse(now);
    this.jobs.advance(now);
    if (this.source.isBehindLogStart) this.#schedule();
    return now;
  }

  /**
   * Stores the queue's state. Resolves when all changes so far are durable and the coordinator has
   * confirmed that no other leader has loaded the queue.
   */
  commit(): Promise<void> {
    this.#reservation.excludeRead();
    const committed = this.#writer.commit();
    this.changed();
    return committed;
  }

  /**
   * Starts dead-lettering and background reads, resets the queue's timer and wakes a waiting acquire request. Call
   * after jobs have changed.
   */
  changed(): void {
    if (this.place.signal.aborted) return;
    this.#context.capacity.update(this.capacity);
    this.#deadLetters.start();
    this.#background.start();
    this.#schedule();
    // Last, or a throttle that ends just now would neither set the timer nor wake a poll.
    this.wakeNext();
  }

  /** Wakes the longest-waiting acquire request for which there may be a job. That request then wakes the next. */
  wakeNext(): void {
    if (this.waiters.size === 0) return;
    const hasAny = this.hasWork();
    if (!hasAny && !this.jobs.hasBlocked && this.jobs.views.size === 0) return;
    for (const wake of this.waiters.keys()) {
      const selection = this.waiters.get(wake)!;
      if ((selection.view ?? selection.follows) === undefined ? hasAny : this.hasWork(selection)) return wake();
    }
  }

  /**
   * Whether an acquire request with these options, such as a filter, might get a job now, from memory or
   * by reading the log.
   */
  hasWork(selection?: Selection): boolean {
    if (this.isSuspended || this.slowRead.isPending) return false;
    // Dropping deleted jobs may free their keys and locks.
    if (this.source.isBehindLogStart) return true;
    const { clock } = this.#context.broker;
    if (selection?.follows !== undefined) return this.jobs.next(instant(clock), selection) !== undefined;
    return this.jobs.canLock && (this.canScan || this.jobs.hasCandidates(instant(clock), selection?.view));
  }

  /** Whether a pause or the rate limit keeps all jobs back. */
  get isSuspended(): boolean {
    return this.jobs.settings["share.paused"] || this.throttle.isWaiting(this.#context.broker.clock);
  }

  /** Milliseconds until the queue next changes without a request, as when a lock expires; Infinity if never. */
  idleMs(now: Instant): number {
    const throttledMs = this.throttle.waitMs(now);
    const blockedMs = Math.max(this.tracker.blockedUntilMs, this.#pace.nextScanMs) - now.monotonicMs;
    return Math.min(
      this.jobs.idleMs(now),
      throttledMs > 0 ? throttledMs : Infinity,
      blockedMs > 0 ? blockedMs : Infinity,
    );
  }

  /**
   * Whether the log has unread records, and the queue has capacity to turn them into jobs for a waiting
   * worker.
   */
  get canScan(): boolean {
    return (
      this.canReadAhead && !this.movedKeys.isFull && this.#pace.nextScanMs <= this.#context.broker.clock.monotonicMs()
    );
  }

  /**
   * Whether the log has unread records, and the hard limits on memory and stored state allow turning
   * them into jobs. Unlike `canScan`, this stays true when many jobs already wait for earlier jobs with
   * the same record key.
   */
  get canReadAhead(): boolean {
    return this.source.hasUnread && this.capacity.canRead && !this.tracker.isBlocked;
  }

  /** Whether an unread record may cancel one of the queue's jobs, and the queue has the capacity to read that far. */
  get mayHaveUnreadCancels(): boolean {
    const { hasUnread, cancelEnd } = this.source.backlogScanner;
    return (hasUnread || this.jobs.head.readOffset < cancelEnd) && this.canReadAhead;
  }

  /**
   * Reads the next records of the log and adds them to the queue as jobs. Once many new jobs have
   * accumulated, it also stores the queue's state, so that no single write has to encode too many.
   */
  scan(options?: { readonly isAhead: boolean }): Reading {
    if (this.jobs.hasManyBlocked) {
      this.#pace.scanned();
      this.#schedule();
    }
    return this.source.scan(options)?.then(() => this.#storeMany()) ?? this.#storeMany();
  }

  /**
   * Turns the records below the offset `end` into jobs, with a bounded number of reads.
   * @returns whether the read position has reached `end`, or the end of the committed records.
   * @throws {ClusterError} POLICY_VIOLATION if the queue or its coordinator has no capacity for more
   *   jobs, or the error of a read.
   */
  async readAhead(end: number): Promise<boolean> {
    const isDone = () => this.jobs.head.readOffset >= end || !this.source.hasUnread;
    // The caller may just have purged jobs.
    this.#context.capacity.update(this.capacity);
    for (let step = 0; step < readAheadStepsMax && !isDone(); step += 1) {
      while (!this.capacity.canRead && this.capacity.spiller.isCatchingUp) await turn(this.#context.broker.clock);
      if (this.tracker.isBlocked) throw new ClusterError("POLICY_VIOLATION", this.tracker.problems[0]!.what);
      if (!this.canReadAhead) {
        const tracked = `queue ${this.place.groupId} already tracks ${this.jobs.counts.jobs} earlier jobs in this partition`;
        throw new ClusterError("POLICY_VIOLATION", `${tracked}, and can reach later ones only when some are finished`);
      }
      if (step > 0) await turn(this.#context.broker.clock);
      this.advance();
      await this.scan({ isAhead: true });
    }
    return isDone();
  }

  /** Tells the record cache that these jobs have been put into a response, so that it can drop their records. */
  delivered(ranges: readonly LockedRange[]): void {
    for (const run of ranges) if (run.deliveryCount === 1) this.#cache.delivered(run.firstOffset, run.lastOffset);
  }

  status(): Promise<QueuePartitionStatus> {
    return this.#statuses.read();
  }

  /**
   * Forgets all jobs and moves the group's read position to `to`, or to the log start if that is higher.
   * @returns the new read position.
   * @throws {ClusterError} OFFSET_OUT_OF_RANGE if `to` is beyond the high watermark.
   */
  reset(to: number | "latest"): Offset {
    const { partition, leadership } = this.place;
    if (to !== "latest" && to > leadership.highWatermark) {
      throw new ClusterError(
        "OFFSET_OUT_OF_RANGE",
        `offset ${to} is beyond the end of the partition, ${leadership.highWatermark}`,
      );
    }
    const offset = Math.max(to === "latest" ? leadership.lastStableOffset : to, partition.history.logStart);
    const { isStarted, counts, head } = this.jobs;
    const unread = Math.max(0, offset - head.readOffset - this.source.steps.unread);
    if (isStarted && to === "latest") this.jobs.edits.countPurged(counts.jobs + unread);
    this.jobs.reset(offset, leadership.leaderEpoch);
    this.#followSkipped();
    this.source.backlogScanner.restart();
    this.tracker.reset();
    this.throttle.reset();
    this.movedKeys.clear();
    this.#reservation.reset();
    this.#cache.clear();
    return offset as Offset;
  }

  #storeMany(): Reading {
    this.#context.capacity.update(this.capacity);
    return this.#writer.unsentRecords >= unstoredRecordsMax ? this.commit() : undefined;
  }

  #storeSoon(): void {
    if (this.#writer.dueMs < Number.POSITIVE_INFINITY) return;
    this.#writer.dueMs = this.#context.broker.clock.monotonicMs() + reservedStoreMs;
    this.#schedule();
  }

  #configure(own: QueueConfig): void {
    if (!this.#config.update(own)) return;
    this.throttle.endWait(this.#context.broker.clock.monotonicMs());
    this.jobs.configure(parseQueueConfig(this.#config.current));
    this.#followSkipped();
    this.changed();
  }

  #followSkipped(): void {
    const { skipped, head, settings } = this.jobs;
    if (this.#context.broker.metadata.image.featureLevel >= featureLevels.repairs)
      skipped.follow(head.readOffset, settings["share.filter"]);
  }

  /**
   * Tells the coordinator about deliveries that it counted against the rate limit, but whose jobs were
   * handed back. Normally the next acquire request reports them; this method covers the case that no
   * request comes.
   */
  async #handBackPermits(): Promise<void> {
    const { router, broker } = this.#context;
    const { groupId, signal } = this.place;
    await router.toShard(router.shardOf(groupId), signal, (peer, within) =>
      peer.takeQueuePermits(groupId, 0, this.throttle.takeUnused(), within),
    );
    this.throttle.endWait(broker.clock.monotonicMs());
    this.changed();
  }

  #schedule(): void {
    const { clock } = this.#context.broker;
    const now = instant(clock);
    const storeInMs = Math.max(0, this.#writer.dueMs - now.monotonicMs);
    const delayMs = Math.ceil(Math.min(this.idleMs(now), storeInMs));
    // For anything later, the registry's next tick is early enough to set the timer.
    if (delayMs > 2 * queueTickMs || (this.#timer?.atMs ?? Infinity) <= now.monotonicMs + delayMs) return;
    this.#timer?.handle.cancel();
    const fire = () => {
      this.#timer = undefined;
      this.tick();
    };
    this.#timer = { handle: clock.setTimer(delayMs, fire), atMs: now.monotonicMs + delayMs };
  }

  /** Whether the queue may be unloaded ahead of its time: it is unused, and has no state on disk to load again. */
  isDispensable(nowMs: number): boolean {
    const { jobs, capacity } = this;
    if (nowMs < this.#lastUseMs + queueIdleMsMin || this.waiters.size > 0 || capacity.spiller.isShort) return false;
    if (jobs.counts.locked + jobs.counts.dead > 0 || jobs.hasChanges || !this.#writer.isIdle) return false;
    if (this.throttle.hasUnused || this.#background.expiries.isEnabled) return false;
    // The next load would lock the jobs of a stored reservation.
    return jobs.bookkeeping.reservedEnd <= jobs.head.readOffset;
  }

  /** Runs the queue's timed work: expires locks, starts a state write that is due, and unloads an idle queue. */
  tick(): void {
    if (this.place.signal.aborted) return;
    const { monotonicMs } = this.advance();
    const { locked, dead } = this.jobs.counts;
    this.filters.dropIdle(monotonicMs);
    this.#followSkipped();
    if (this.throttle.hasUnused) this.#handBackPermits().catch(failureOf);
    // The timer may date from an earlier job, and this one's ack will probably cause the write.
    const isDue =
      this.#writer.dueMs < Number.POSITIVE_INFINITY ? monotonicMs >= this.#writer.dueMs : this.jobs.hasChanges;
    if (isDue || this.#reservation.hasLapsed(monotonicMs)) {
      this.#writer.dueMs = Number.POSITIVE_INFINITY;
      this.commit().catch(failureOf);
    } else if (locked + dead + this.waiters.size > 0 || monotonicMs < this.#lastUseMs + queueIdleMsMax) this.changed();
    // Only a loaded queue notices a new record that expires. The write tells if the group was deleted.
    else if (this.#background.expiries.isEnabled) {
      this.markUsed();
      this.commit().catch(failureOf);
    } else this.#options.unload(new ClusterError("FENCED_STATE_EPOCH", "the queue was idle"));
  }
}

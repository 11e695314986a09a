// A queue partition that this broker serves, for one state epoch. Changes apply in memory at once;
// a caller must await `commit` before it responds. A failed write unloads the partition.

import type { JobSummary, QueueConfig, QueuePartitionStatus } from "@varve/api";
import { concurrencyMaxOf, type Instant, JobQueue, takeBlocks } from "@varve/coordinators";
import { ClusterError, failureOf, type Offset, parseQueueConfig } from "@varve/model";
import { type Timer, turn } from "@varve/runtime";
import { DeadLetters } from "./dead-letters.ts";
import { GroupCommit } from "./group-commit.ts";
import type { JobRecord } from "./job-record.ts";
import { queueIdleMsMax } from "./limits.ts";
import { instant, type QueueContext, type QueuePlace } from "./queue-context.ts";
import { queueProblems } from "./queue-problems.ts";
import { QueueSource } from "./queue-source.ts";
import { RecordCache } from "./record-cache.ts";
import { writeBytesMax } from "./state-writes.ts";

/** Consecutive jobs with one delivery count. */
export interface TakenRun {
  readonly records: JobRecord[];
  readonly deliveryCount: number;
}

/** What an acquire request may still take. `take` deducts from it. */
export interface Allowance {
  records: number;
  bytes: number;
  /** Jobs so far. */
  taken: number;
  /** As in `AcquireRequest`. */
  readonly concurrency: number | undefined;
}

/** What one partition adds to an acquire response. */
export interface Share {
  readonly taken: TakenRun[];
  hasSuspects: boolean;
}

export interface LoadedQueueOptions {
  readonly stateEpoch: number;
  readonly config: QueueConfig;
  /** Blocks above which no new records are read. */
  blocksMax(): number;
  unload(reason: unknown): void;
}

/** Reads and index steps in one call, so that a long search does not hold back a response. */
const stepsMax = 16;
/** Also bounds how late a jump of the wall clock or of the log start is noticed. */
const tickMsMax = 5_000;

export class LoadedQueue {
  readonly place: QueuePlace;
  readonly jobs: JobQueue;
  readonly source: QueueSource;
  readonly #context: QueueContext;
  readonly #options: LoadedQueueOptions;
  readonly #cache: RecordCache;
  readonly #commits: GroupCommit;
  readonly #deadLetters: DeadLetters;
  /** Long polls, oldest first. Each removes itself when called. */
  readonly waiters: Set<() => void> = new Set();
  /** When a job was last locked, in monotonic time. */
  lastServedMs = 0;
  #config: QueueConfig;
  #timer: { readonly handle: Timer; readonly atMs: number } | undefined;
  #lastUseMs = 0;
  /** When a suspect last limited a response (monotonic). */
  #suspectMs = Number.NEGATIVE_INFINITY;
  /** Since when a status has found records held back at this offset (monotonic). */
  #heldAt: { readonly offset: number; readonly sinceMs: number } | undefined;

  constructor(context: QueueContext, place: QueuePlace, options: LoadedQueueOptions) {
    this.place = place;
    this.#context = context;
    this.#options = options;
    this.#config = options.config;
    this.#cache = new RecordCache(context.cacheBudget);
    this.jobs = new JobQueue(parseQueueConfig(options.config), {
      count: (event, jobs) => context.metrics.jobs.add(jobs, { event }),
      finished: (offset) => this.#cache.delete(offset),
    });
    this.source = new QueueSource(context, place, this.jobs, this.#cache);
    this.#commits = new GroupCommit(context.broker.clock, () => this.#store());
    this.#deadLetters = new DeadLetters(context, place, this.jobs, this.source, () => this.commit());
  }

  /** Starts timers and listeners, once the state is restored. */
  activate(): void {
    const { partition, signal } = this.place;
    signal.throwIfAborted();
    const stopListening = partition.onChange(() => this.wakeNext());
    signal.addEventListener("abort", () => {
      stopListening();
      this.#timer?.handle.cancel();
      this.#cache.clear();
      for (const wake of this.waiters) wake();
    });
    this.markUsed();
  }

  markUsed(): void {
    this.#lastUseMs = this.#context.broker.clock.monotonicMs();
  }

  /** Brings the jobs up to date. @throws {ClusterError} if the partition is unloaded. */
  advance(): Instant {
    this.place.signal.throwIfAborted();
    const now = instant(this.#context.broker.clock);
    this.source.followLogStart();
    this.jobs.advance(now);
    return now;
  }

  /** Resolves when all changes so far are durable and the state epoch has proved current. */
  commit(): Promise<void> {
    const committed = this.#commits.commit();
    this.changed();
    return committed;
  }

  /** Wakes a poll, starts dead-lettering and resets the timer. */
  changed(): void {
    if (this.place.signal.aborted) return;
    this.wakeNext();
    this.#deadLetters.start();
    this.#schedule();
  }

  /** Wakes the longest waiting poll if there may be a job. That poll passes the turn on. */
  wakeNext(): void {
    const [wake] = this.waiters;
    if (wake !== undefined && this.hasWork) wake();
  }

  get hasWork(): boolean {
    // Dropping deleted jobs may free their keys and locks.
    if (this.place.partition.log.logStart > this.jobs.head.floor) return true;
    return this.jobs.canLock && (this.jobs.hasCandidates(instant(this.#context.broker.clock)) || this.#canScan);
  }

  /** Locks up to `count` jobs and adds them to `share`, also if it then throws. @throws {ClusterError} */
  async take(memberId: string, count: number, allowance: Allowance, share: Share): Promise<void> {
    const lock = this.jobs.locker(memberId);
    const recordsLeft = Math.max(0, allowance.records - count);
    for (let step = 0; step < stepsMax; step += 1) {
      const now = this.advance();
      let job = this.jobs.next(now);
      for (; job !== undefined; job = this.jobs.next(now)) {
        const record = this.source.cached(job.offset);
        if (record === undefined) break;
        const bytes = record.sizeBytes;
        if (bytes > allowance.bytes && allowance.taken > 0) return;
        const concurrencyMax = concurrencyMaxOf(job, this.jobs.settings, allowance.concurrency !== undefined);
        const isAdmitted = admit(concurrencyMax, allowance, share);
        if (share.hasSuspects) this.#suspectMs = now.monotonicMs;
        if (!isAdmitted) return;
        addTo(share.taken, record, lock(job, now, concurrencyMax === 1));
        allowance.records -= 1;
        allowance.bytes -= bytes;
        allowance.taken += 1;
        this.lastServedMs = now.monotonicMs;
        if (allowance.records <= recordsLeft) return;
      }
      const offset = job?.offset;
      if (offset === undefined && !this.hasWork) return;
      if (step > 1) await turn(this.#context.broker.clock);
      if (offset !== undefined) await this.source.fetch(offset);
      else if (!this.jobs.hasCandidates(this.advance()) && this.#canScan) await this.source.scan();
    }
  }

  /** The runs are in a response. */
  delivered(runs: readonly TakenRun[]): void {
    for (const { records, deliveryCount } of runs) if (deliveryCount === 1) this.#cache.delivered(records);
  }

  /** Reads ahead until a job is due, because only a record tells its age. */
  async status(): Promise<QueuePartitionStatus> {
    for (let step = 0; step < stepsMax && !this.jobs.hasCandidates(this.advance()) && this.#canScan; step += 1) {
      // The rest of the status is most needed when the log is unreadable.
      await this.source.scan().catch(failureOf);
      await turn(this.#context.broker.clock);
    }
    const now = this.advance();
    const { place, jobs } = this;
    const { highWatermark, lastStableOffset } = place.leadership;
    const heldBack = Math.max(0, highWatermark - Math.max(lastStableOffset, jobs.head.readOffset));
    if (heldBack === 0) this.#heldAt = undefined;
    else if (this.#heldAt?.offset !== lastStableOffset)
      this.#heldAt = { offset: lastStableOffset, sinceMs: now.monotonicMs };
    const heldBackMs = Math.floor(now.monotonicMs - (this.#heldAt?.sinceMs ?? now.monotonicMs));
    const counted = jobs.status(highWatermark, now);
    const status = { ...counted, heldBack, oldestAgeMs: Math.max(counted.oldestAgeMs, heldBackMs) };
    const problems = queueProblems(this.#context, {
      place,
      jobs,
      status,
      deadLetterFailure: this.#deadLetters.failure,
      heldBackMs,
      sinceSuspectMs: now.monotonicMs - this.#suspectMs,
      sinceServedMs: now.monotonicMs - this.lastServedMs,
      now,
    });
    return { ...status, problems: [...problems], lastError: jobs.failures?.lastCause ?? "" };
  }

  async peek(from: number, limit: number): Promise<JobSummary[]> {
    this.advance();
    const tracked = this.jobs.peek(from, limit);
    return [
      ...tracked,
      ...(await this.source.peekUnread(Math.max(from, this.jobs.head.readOffset), limit - tracked.length)),
    ];
  }

  /** An offset below the log start means the log start. @throws {ClusterError} OFFSET_OUT_OF_RANGE */
  reset(to: number | "latest"): Offset {
    const { partition, leadership } = this.place;
    if (to !== "latest" && to > leadership.highWatermark) {
      throw new ClusterError(
        "OFFSET_OUT_OF_RANGE",
        `offset ${to} is beyond the end of the partition, ${leadership.highWatermark}`,
      );
    }
    const offset = Math.max(to === "latest" ? leadership.lastStableOffset : to, partition.log.logStart);
    this.jobs.reset(offset, leadership.leaderEpoch);
    this.#cache.clear();
    return offset as Offset;
  }

  get #canScan(): boolean {
    return this.source.hasUnread && !this.jobs.isFull && this.jobs.counts.blocks < this.#options.blocksMax();
  }

  async #store(): Promise<void> {
    const { groupId, partition, signal } = this.place;
    signal.throwIfAborted();
    const changes = this.jobs.takeChanges();
    try {
      do {
        const blocks = changes.splice(0, takeBlocks(changes, writeBytesMax).length);
        this.#configure(
          await this.#context.writes.write(
            { groupId, id: partition.id, stateEpoch: this.#options.stateEpoch, blocks },
            signal,
          ),
        );
      } while (changes.length > 0);
    } catch (error) {
      this.#options.unload(error);
      throw signal.reason;
    }
  }

  #configure(config: QueueConfig): void {
    if (config.size === this.#config.size && [...config].every(([key, value]) => this.#config.get(key) === value))
      return;
    this.#config = config;
    this.jobs.configure(parseQueueConfig(config));
    this.changed();
  }

  #schedule(): void {
    const { clock } = this.#context.broker;
    const now = instant(clock);
    const delayMs = Math.min(Math.ceil(this.jobs.idleMs(now)), tickMsMax);
    if (this.#timer !== undefined && this.#timer.atMs <= now.monotonicMs + delayMs) return;
    this.#timer?.handle.cancel();
    this.#timer = { handle: clock.setTimer(delayMs, () => this.#tick()), atMs: now.monotonicMs + delayMs };
  }

  #tick(): void {
    this.#timer = undefined;
    const { monotonicMs } = this.advance();
    const { locked, dead } = this.jobs.counts;
    if (this.jobs.hasChanges) this.commit().catch(failureOf);
    else if (locked + dead + this.waiters.size > 0 || monotonicMs < this.#lastUseMs + queueIdleMsMax) this.changed();
    else this.#options.unload(new ClusterError("FENCED_STATE_EPOCH", "the queue was idle"));
  }
}

function addTo(runs: TakenRun[], record: JobRecord, deliveryCount: number): void {
  const last = runs.at(-1);
  if (last?.deliveryCount === deliveryCount && last.records.at(-1)!.offset === record.offset - 1)
    last.records.push(record);
  else runs.push({ records: [record], deliveryCount });
}

/** Whether a job that may have `concurrencyMax - 1` neighbours can join the response. If so, it limits the rest. */
function admit(concurrencyMax: number, allowance: Allowance, share: Share): boolean {
  if (concurrencyMax === Number.POSITIVE_INFINITY) return true;
  const { concurrency = 1 } = allowance;
  share.hasSuspects ||= concurrency === 1 || concurrencyMax < concurrency;
  if (concurrencyMax < concurrency || concurrencyMax <= allowance.taken) return false;
  allowance.records = Math.min(allowance.records, concurrencyMax - allowance.taken);
  return true;
}

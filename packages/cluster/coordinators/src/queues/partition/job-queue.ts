// One group's state in one partition: the read position and every unfinished job below it. Pure:
// its owner feeds it records and the time, and stores the blocks that `takeChanges` returns.

import type { Acknowledgement, FinishedJob, JobSummary, QueueStateBlock } from "@varve/api";
import { type Failure, invariant, type QueueSettings, type Steps } from "@varve/model";
import type { MemoryUse } from "@varve/runtime";
import type { Scratch } from "../spill/scratch.ts";
import type { SpillBlockMap } from "../spill/spill-map.ts";
import { Acknowledgements, type FailureStreak } from "./acknowledgements.ts";
import { Admission } from "./admission.ts";
import { DeadJobs } from "./dead-jobs.ts";
import { Flows } from "./flows.ts";
import { hashText } from "./hash.ts";
import type { Bookkeeping, Head } from "./head-codec.ts";
import type { Instant } from "./instant.ts";
import { JobEdits } from "./job-edits.ts";
import { JobEndings, type JobQueueObserver } from "./job-endings.ts";
import type { JobIndex } from "./job-index.ts";
import { JobPacking, jobsIn } from "./job-packing.ts";
import { isReopened, type Job } from "./job-rows.ts";
import {
  countsOf,
  type JobCounts,
  type JobsStatus,
  memoryOf,
  spillableBytesOf,
  statusOf,
  summaryOf,
} from "./job-status.ts";
import { JobStore } from "./job-store.ts";
import { type HoldVisitor, visitKeyHolds } from "./key-holds.ts";
import type { KeyOrder } from "./key-order.ts";
import { LockOwners } from "./lock-owners.ts";
import { type Lock, newLock, reservedLock, unknownOwner } from "./locks.ts";
import { MemberJobs } from "./member-jobs.ts";
import type { NewJob } from "./new-job.ts";
import type { ReadyView } from "./ready-view.ts";
import { ReservedJobs } from "./reserved-jobs.ts";
import type { Selection } from "./selection.ts";
import type { SkippedJobs } from "./skipped-jobs.ts";
import { Timekeeper } from "./timekeeper.ts";

const anyJob: Selection = {};
const resetJobsMax = 100_000;

/**
 * One group's state in one partition: the read position and every unfinished job below it. `JobIndex`
 * lists the states of a job. This class does no I/O, and is *unstarted* until `restore` or `reset` gives
 * it a position.
 *
 * Invariant: only `reset` and `truncate` move the read position back. A record below it that is not
 * listed as a job counts as finished, so reading it again would deliver a finished job.
 */
export class JobQueue {
  /** The changes to jobs that do not come from their workers: cancelling, reopening, purging and others. */
  readonly edits: JobEdits;
  readonly dead: DeadJobs;
  readonly members: MemberJobs;
  readonly packing: JobPacking;
  readonly #endings: JobEndings;
  readonly #admission: Admission;
  readonly #observer: JobQueueObserver;
  readonly #store = new JobStore((backlog, isOptional) => this.packing.refill(backlog, isOptional));
  readonly skipped: SkippedJobs = this.#store.skipped;
  readonly times: Timekeeper = new Timekeeper(this.#store);
  readonly owners: LockOwners = new LockOwners(this.#store);
  readonly #acks = new Acknowledgements({
    store: this.#store,
    times: this.times,
    settings: () => this.#settings,
    canLock: () => this.canLock,
    finish: (job, count) => this.#endings.finish(job, "accepted", count),
    retried: (offset) => this.#admission.retried(offset),
    countFailed: (deliveries) => this.#observer.count("failed", deliveries),
  });
  #settings: QueueSettings;
  /**
   * Whether retention has deleted the records of jobs that `dropBelow` has not removed yet. No job is delivered
   * until it has.
   */
  #isDropping = false;

  constructor(settings: QueueSettings, observer: JobQueueObserver) {
    this.#settings = settings;
    this.#observer = observer;
    const flows = new Flows(this.#store);
    this.#endings = new JobEndings(this.#store, flows, observer);
    this.packing = new JobPacking(this.#store, observer);
    this.edits = new JobEdits(this.#store, this.#endings, this.#acks, this.packing);
    this.dead = new DeadJobs(this.#store, this.#endings, this.#acks);
    this.members = new MemberJobs(this.#store, this.#acks, observer);
    const { edits, packing } = this;
    this.#admission = new Admission({ store: this.#store, endings: this.#endings, edits, packing, flows, observer });
    this.configure(settings);
  }

  get settings(): QueueSettings {
    return this.#settings;
  }

  /** Whether the queue has a read position, either from its stored state or from `reset`. */
  get isStarted(): boolean {
    return this.#store.isStarted;
  }

  get head(): Head {
    return this.#store.head;
  }

  /**
   * The queue's counters and timestamps, and the range of offsets whose jobs may currently be delivered
   * before their locks are stored. This is the copy in memory, which may not be durable yet.
   */
  get bookkeeping(): Bookkeeping {
    return this.#store.bookkeeping;
  }

  get failures(): FailureStreak | undefined {
    return this.#acks.failures;
  }

  get counts(): JobCounts {
    return countsOf(this.#store);
  }

  get memory(): Required<MemoryUse> {
    return memoryOf(this.#store);
  }

  /** The part of `memory` that `spill` can free. */
  get spillableBytes(): number {
    return spillableBytesOf(this.#store);
  }

  /** Moves a bounded part of the jobs to disk, from which they return when needed. @returns whether there was any. */
  spill(scratch: Scratch): boolean {
    return this.#store.spill(scratch);
  }

  get hasChanges(): boolean {
    return this.#store.hasChanges;
  }

  /** Whether so many jobs wait for their keys that the queue should read further records only slowly. */
  get hasManyBlocked(): boolean {
    return this.#index.hasManyBlocked;
  }

  /** Whether any job waits for its key, its children or an earlier job with its deduplication id. */
  get hasBlocked(): boolean {
    return this.#index.hasBlocked;
  }

  /** The order per key. Undefined unless the queue is ordered by key. */
  get keyOrder(): Pick<KeyOrder, "firstParked" | "hasParked" | "unpark"> | undefined {
    return this.#index.keys.order;
  }

  /** Whether the queue's jobs may have different priorities. Packed jobs do not count. */
  get hasPriorities(): boolean {
    return this.#index.table.hasPriorities;
  }

  get hasBacklogs(): boolean {
    return this.#index.backlogs.size > 0;
  }

  /** The Unix time since which no job of this key was delivered, if it has a `KeyBacklog`; otherwise Infinity. */
  stalledSinceMs(keyHash: number): number {
    return this.#index.backlogs.stalledSinceMs(keyHash);
  }

  /** The Unix time until which a key's jobs wait for the postponement or backoff of its first job; 0 if they do not. */
  heldUntilMs(keyHash: number): number {
    const first = this.#index.firstOfKey(keyHash);
    return first?.state === "delayed" ? first.dueMs : 0;
  }

  get canLock(): boolean {
    return this.#locksLeft > 0 && !this.#store.keyWindow.isFull;
  }

  /** Whether any job has a deduplication id, so that a new record could be its duplicate or replace it. */
  get hasDeduplication(): boolean {
    return this.#index.rules.hasDeduplication;
  }

  /** The offsets of parent jobs that cannot run until a dead-lettered child is redriven. */
  get stalledParents(): Pick<SpillBlockMap<true>, "size" | "has" | "keysFrom"> {
    return this.#index.rules.stalledParents;
  }

  /**
   * Whether all jobs must wait because the rate limit per key, which remembers each delivery in its
   * interval, has reached the most deliveries that it can remember.
   */
  get isKeyWindowFull(): boolean {
    return this.#store.keyWindow.isFull;
  }

  /**
   * One list of candidate jobs for each filter expression that workers use. The queue adds jobs that
   * become ready to these lists, so a list must be in this set while an acquire request uses it.
   */
  get views(): Set<ReadyView> {
    return this.#index.views;
  }

  /** Whether a job in memory may be ready or due, so that a request need not read more records first. */
  hasCandidates(now: Instant, view?: ReadyView): boolean {
    return (view?.hasCandidates ?? this.#index.hasReady) || this.#nextDueMs <= now.wallMs;
  }

  /** The Unix time at which a waiting job may next become ready or expire; Infinity if none will by itself. */
  get nextWaitEndMs(): number {
    return Math.min(this.#nextDueMs, this.#index.nextExpiryMs, this.#index.keys.nextPermitMs);
  }

  /**
   * Milliseconds until the queue's next timed event, such as a lock expiring or a job becoming due;
   * Infinity if there is none. Call `advance` then.
   */
  idleMs(now: Instant): number {
    const { locks, revoked, earlyAccepts } = this.#index;
    if (earlyAccepts.hasChanges || this.#isDropping || this.times.isCorrecting) return 0;
    const nextScanMs = Math.min(locks.nextScanMs, revoked.locks.nextScanMs);
    return Math.max(0, Math.min(this.nextWaitEndMs - now.wallMs, nextScanMs - now.monotonicMs));
  }

  configure(settings: QueueSettings): void {
    this.#settings = settings;
    this.#index.configure(settings);
    this.#store.finished.configure(settings["share.history.jobs"]);
  }

  /**
   * Loads one block of the queue's stored state. Call in ascending order of block indexes. A lock without
   * a stored deadline gets its full duration again.
   * @returns how many of the block's jobs were ignored, because the stored position says that they are
   *   finished or not read yet.
   * @throws {ClusterError} INVALID_RECORD if the block is malformed.
   */
  restore(block: QueueStateBlock, now: Instant): number {
    const { blockedCount } = this.#store.packed;
    this.#store.nowMs = now.wallMs;
    const voided = this.#store.restore(block, this.#lockMs, now);
    if (this.#store.packed.blockedCount > blockedCount) this.packing.restoreBacklogs(block.index - 1);
    return voided;
  }

  /**
   * Moves the read position back to `end`, where the log was truncated. Call after restoring only the
   * stored block with the queue's position, and before restoring any jobs.
   */
  truncate(end: number, readEpoch: number): void {
    this.#store.head = { floor: Math.min(this.#store.head.floor, end), readOffset: end, readEpoch };
  }

  /**
   * Encodes the pieces of the queue's state that have changed since the last call, for the coordinator
   * to store. The caller may spread them over several writes if it keeps their order. A crash between
   * these writes then loses no job.
   */
  takeChanges(): QueueStateBlock[] {
    this.packing.packRetries();
    return this.#store.takeChanges();
  }

  /**
   * Records in the queue's state that unread jobs below `reservedEnd` may be delivered before their
   * locks are stored. After a crash, the next leader treats those jobs as locked. Pass 0 to allow no
   * such deliveries.
   * @param reservedOwner the hash of the member id that may receive the jobs, or 0 for any worker.
   */
  reserve(reservedEnd: number, reservedOwner: number): void {
    const { bookkeeping } = this;
    if (reservedEnd !== bookkeeping.reservedEnd || (reservedEnd > 0 && reservedOwner !== bookkeeping.reservedOwner))
      this.#store.record({ reservedEnd, reservedOwner });
  }

  /**
   * Encodes the queue's position and counters as they were last written (`takeChanges`), but with a new
   * `reservedEnd`: the offset below which the next leader must assume that unread jobs were delivered.
   */
  lastHeadWithReservation(reservedEnd: number): QueueStateBlock {
    return this.#store.lastHeadWithReservation(reservedEnd);
  }

  /**
   * Makes the unread jobs below the offset `end` start out locked when they are read, since an earlier
   * leader may have delivered them. Jobs that were already read are not affected.
   * @param owner the hash of the member id that may have the jobs, or `unknownOwner`.
   */
  lockWhenRead(end: number, owner: number, now: Instant): void {
    this.#store.isLoading = false;
    if (end <= this.head.readOffset) return;
    if (owner !== unknownOwner) this.#store.knownHolders.add(owner);
    const busyKeys = this.#settings["share.order"] === "key" ? this.#index.table.busyKeys() : undefined;
    // The jobs that made these keys busy may have been spilled since.
    for (const keyHash of this.#admission.reserved?.busyKeys ?? []) busyKeys?.add(keyHash);
    const isHeld = (keyHash: number) =>
      this.#index.firstOfKey(keyHash) !== undefined || this.#store.spilledBusyKeys?.has(keyHash) === true;
    this.#admission.reserved = new ReservedJobs(end, reservedLock(this.#lockMs, now, owner), busyKeys, isHeld);
  }

  /** Forgets all jobs and continues at `offset`. */
  reset(offset: number, readEpoch: number): void {
    // Going through more jobs would block the event loop.
    if (this.counts.jobs > resetJobsMax) this.skipped.forgetBelow(offset);
    else
      for (const job of jobsIn(this.#store, 0, offset)) this.skipped.set(job.offset, job.offset + 1, !isReopened(job));
    this.skipped.set(this.head.readOffset, offset, true);
    this.#admission.reserved = undefined;
    this.#isDropping = false;
    this.#acks.clear();
    this.#store.reset(offset, readEpoch);
    this.configure(this.#settings);
  }

  /** Adds the jobs of newly read records, and advances the read position to `readOffset`. */
  append(jobs: readonly NewJob[], readOffset: number, readEpoch: number): void {
    invariant(readOffset >= this.head.readOffset, "a queue reads the same records twice");
    this.#admission.addAll(jobs);
    this.#store.head = { floor: this.#store.head.floor, readOffset, readEpoch };
  }

  /**
   * Adds to the queue's counter of filtered records. Use it for records that the group's filter excluded
   * during the log read; `append` counts the excluded records that are passed to it.
   */
  countFiltered(records: number): void {
    this.#endings.count("filtered", records);
  }

  /** Expires locks and jobs, and makes due jobs ready. */
  advance(now: Instant): void {
    this.#store.nowMs = now.wallMs;
    this.times.advance(now);
    this.#index.keys.advance(now.wallMs);
    const { locks, revoked } = this.#index;
    if (locks.nextScanMs <= now.monotonicMs) {
      const expired = locks.expired(now.monotonicMs, this.owners.holders);
      this.#acks.expire(expired, undefined, "the job's lock expired", now);
      if (expired.length > 0) this.#observer.count("expired", expired.length);
    }
    if (revoked.locks.nextScanMs <= now.monotonicMs) this.#acks.endRevoked(revoked.locks.expired(now.monotonicMs));
    this.packing.unpackDue(now.wallMs);
    if (this.#index.nextExpiryMs <= now.wallMs)
      this.edits.expire(now.wallMs, this.#settings["share.expired.dead.letter"]);
    this.#resolveEarlyAccepts(now);
    this.#index.promote(now.wallMs);
    this.#index.trim();
    this.#store.packed.trim();
  }

  /**
   * Returns the job to lock next, if any. A worker's filter in `selection` can be tested only on cached
   * records. So with a filter, a returned job whose record is not cached may not match: the caller must
   * read the record and call again.
   */
  next(now: Instant, selection: Selection = anyJob): Job | undefined {
    // A due job that is still packed may precede the ready jobs of its key.
    if (this.#index.keys.order !== undefined && this.packing.nextDueMs <= now.wallMs) return undefined;
    return this.canLock && !this.#isDropping ? this.#index.next(now.wallMs, selection) : undefined;
  }

  /**
   * Blocks the job that `next` has just returned, because its key has moved and another partition may hold
   * it. A parked job is ready again after `KeyOrder.unpark`, a load, or a change of the rules per key.
   */
  park(job: Job): void {
    this.#index.park(job);
  }

  /** See {@link KeyOrder.isTaken}. */
  isKeyTaken(keyHash: number): boolean {
    return this.#index.isRebuildingKeys || this.#index.keys.order?.isTaken(keyHash) === true;
  }

  /** Whether a job is reopened, or has children or a deduplication id, so that later jobs may have overtaken it. */
  mayHaveWaited(job: Job): boolean {
    const rules = this.#index.rules.get(job.offset);
    return isReopened(job) || (rules?.children ?? rules?.deduplicationKey) !== undefined;
  }

  /** See {@link visitKeyHolds}. */
  visitKeyHolds(end: number, horizonMs: number, visit: HoldVisitor): Steps<void> {
    return visitKeyHolds(this.#store, end, horizonMs, visit);
  }

  /** The offsets of up to `limit` ready jobs that will probably be delivered soon. */
  upcoming(limit: number): number[] {
    return this.#index.upcoming(limit);
  }

  /** Copies of the jobs in [start, end) that are not locked, nor delayed beyond the Unix time `untilMs`, ascending. */
  dueIn(start: number, end: number, untilMs: number): Job[] {
    const jobs: Job[] = [];
    for (const job of jobsIn(this.#store, start, end))
      if (job.state === "delayed" ? job.dueMs <= untilMs : job.state !== "locked") jobs.push(job);
    return jobs;
  }

  /** How many consecutive jobs, from the one that `next` has just returned, can be locked in one step. At least 1. */
  runLength(job: Job, countMax: number, selection: Selection = anyJob): number {
    return this.#index.readyRun(job, Math.min(countMax, this.#locksLeft), selection);
  }

  /**
   * Returns a function that locks jobs for this member and returns their new delivery count. Pass it the
   * job that `next` has just returned, and a `count` of at most that job's `runLength`.
   * @param lockMs overrides the group's lock duration.
   */
  locker(
    memberId: string,
    selection: Selection = anyJob,
    lockMs?: number,
  ): (job: Job, now: Instant, isAlone?: boolean, count?: number) => number {
    const owner = hashText(memberId);
    let shared: { readonly lock: Lock; readonly now: Instant } | undefined;
    return (job, now, isAlone = false, count = 1) => {
      if (shared?.now !== now) shared = { lock: newLock(owner, this.#lockMs, lockMs, now), now };
      this.#index.lock(job, count, isAlone ? { ...shared.lock, isAlone } : shared.lock, selection, now.wallMs);
      this.#store.touch(job.offset);
      return job.deliveryCount;
    };
  }

  /** Applies a member's acknowledgement to all jobs in its range, or returns an error and applies it to none. */
  acknowledge(memberId: string, acknowledgement: Omit<Acknowledgement, "id">, now: Instant): Failure | undefined {
    const jobs = this.#acks.apply(hashText(memberId), acknowledgement, now);
    if (typeof jobs !== "number") return jobs;
    if (acknowledgement.action.kind === "accept") this.#endings.count("accepted", jobs);
    if (acknowledgement.action.kind === "release") this.#observer.count("released", jobs);
    this.#resolveEarlyAccepts(now);
    return undefined;
  }

  /**
   * Counts unfinished jobs that were lost because their records are gone.
   * @param atMs the Unix time of the loss, or undefined if it needs no health warning.
   */
  noteRemoved(jobs: number, atMs?: number): void {
    const { removed, removedAtMs } = this.bookkeeping;
    // An earlier leader's clock may have been ahead.
    const latestMs = atMs === undefined ? removedAtMs : Math.max(Math.floor(atMs), Math.floor(removedAtMs) + 1);
    this.#store.record({ removed: removed + jobs, removedAtMs: latestMs });
  }

  /** See {@link RuleIndex.offsetOf}. */
  offsetOf(origin: number): number {
    return this.#index.rules.offsetOf(origin);
  }

  has(offset: number): boolean {
    return this.#index.table.has(offset) || this.#store.packed.has(offset);
  }

  /**
   * Drops a bounded number of the jobs below the log start, whose records were deleted. Call again until
   * `head.floor` has reached the log start.
   * @returns the number of jobs lost, counting each unread offset as one.
   */
  dropBelow(logStart: number, leaderEpoch: number): number {
    const { floor, readOffset, readEpoch } = this.#store.head;
    if (logStart <= floor) return 0;
    const { dropped, next } = this.edits.drop(0, logStart);
    const unread = Math.max(0, next - readOffset);
    this.#isDropping = next < logStart;
    this.skipped.forgetBelow(logStart);
    this.#store.head = {
      floor: next,
      readOffset: readOffset + unread,
      readEpoch: unread > 0 ? leaderEpoch : readEpoch,
    };
    this.#index.trim();
    return dropped + unread;
  }

  /**
   * Computes the queue partition's depth, age and counters.
   * @param end the partition's high watermark.
   */
  status(end: number, now: Instant): JobsStatus {
    return statusOf(this.#store, this.times, end, now);
  }

  /**
   * Lists up to `limit` unfinished jobs from the offset `from` on.
   * @param needsDelayed if false, the result may lack delayed jobs, which saves going through them.
   * @param awaitedBy returns the former partition that a job waits for, if any.
   */
  peek(from: number, limit: number, needsDelayed = true, awaitedBy?: (job: Job) => number | undefined): JobSummary[] {
    const jobs: JobSummary[] = [];
    const needsPacked = needsDelayed || this.#store.packed.blockedCount > 0;
    for (const job of needsPacked ? jobsIn(this.#store, from) : this.#index.table.from(from)) {
      if (jobs.length >= limit) break;
      const [awaitedPartition, cause] = [awaitedBy?.(job), this.#store.lastCauses.get(job.offset)];
      const summary = cause ? { ...summaryOf(job), cause } : summaryOf(job);
      jobs.push(awaitedPartition === undefined ? summary : { ...summary, awaitedPartition });
    }
    return jobs;
  }

  /** The latest finished jobs, newest first. */
  finished(limit: number): FinishedJob[] {
    return this.#store.finished.latest(limit);
  }

  /**
   * How many more jobs may be locked. Cancelled jobs that may still be running count against the
   * concurrency limit.
   */
  get #locksLeft(): number {
    const { locks, revoked } = this.#index;
    const { "share.partition.concurrency": concurrency, "share.partition.max.record.locks": locksMax } = this.#settings;
    return (concurrency < 0 ? locksMax : Math.min(locksMax, concurrency - revoked.locks.size)) - locks.size;
  }

  #resolveEarlyAccepts(now: Instant): void {
    const { earlyAccepts, isRebuildingKeys } = this.#index;
    if (earlyAccepts.hasChanges && !isRebuildingKeys)
      this.#endings.count("accepted", this.#acks.resolveEarlyAccepts(now));
  }

  get #nextDueMs(): number {
    return Math.min(this.#index.nextDueMs, this.packing.nextDueMs);
  }

  get #index(): JobIndex {
    return this.#store.index;
  }

  get #lockMs(): number {
    return this.#settings["share.record.lock.duration.ms"];
  }
}

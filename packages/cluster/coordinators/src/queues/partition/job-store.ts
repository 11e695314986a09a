// Maps a partition's read position and jobs to stored blocks: restores them, and tracks which have changed.

import type { QueueStateBlock } from "@varve/api";
import { invariant } from "@varve/model";
import { reservationLeaseMs, stepJobs } from "../limits.ts";
import type { Scratch, ScratchPages } from "../spill/scratch.ts";
import { keepable } from "./block-bytes.ts";
import { decodeBlock, encodeJobs, type JobDetails, type StoredJob, withPacked } from "./block-codec.ts";
import { type Bookkeeping, decodeHead, emptyBookkeeping, encodeHead, type Head, headIndex } from "./head-codec.ts";
import type { Instant } from "./instant.ts";
import { JobHistory } from "./job-history.ts";
import { JobIndex } from "./job-index.ts";
import { blockOf, type Job } from "./job-rows.ts";
import type { Refill } from "./key-backlogs.ts";
import { KeyWindow } from "./key-window.ts";
import { type Lock, newLock, orphanedLock, reservedLock, unknownOwner } from "./locks.ts";
import { hasPackedJob, isPackable, type PackedBlock, type PackedJob } from "./packed-block.ts";
import { PackedJobs } from "./packed-jobs.ts";
import { SpilledBusyKeys } from "./reserved-jobs.ts";
import { SkippedJobs } from "./skipped-jobs.ts";
import { VoidBlocks } from "./void-blocks.ts";

const unstarted: Head = { floor: 0, readOffset: 0, readEpoch: -1 };
/** Scratch objects for the jobs of the block being encoded. They are reused to avoid an allocation per job. */
const encodedJobs: Job[] = [];

/**
 * Holds a queue partition's read position and unfinished jobs, and tracks what must be written to the
 * coordinator. The state is stored in numbered blocks, and only changed blocks are written.
 *
 * A crash can interrupt these writes, so the read position is written last. Otherwise jobs that were
 * read but not yet stored would count as finished.
 */
export class JobStore {
  /** The history of the latest finished jobs. It survives a reset of the queue. */
  readonly finished: JobHistory = new JobHistory();
  /** The recent deliveries that count against the rate limit per key. They survive a reset of the queue. */
  readonly keyWindow: KeyWindow = new KeyWindow();
  readonly skipped: SkippedJobs = new SkippedJobs();
  /** By offset, the errors of the unfinished jobs that failed last, oldest first. They are not stored. */
  readonly lastCauses: Map<number, string> = new Map();
  /** The unfinished jobs. After changing a job's stored fields, call `touch`, or the change is never written. */
  index: JobIndex;
  /** The unfinished jobs that are not in `index`. */
  packed: PackedJobs = new PackedJobs();
  /** The current Unix time, as of the queue's latest clock update. Jobs that finish get it as their end time. */
  nowMs = 0;
  head: Head = unstarted;
  bookkeeping: Bookkeeping = emptyBookkeeping;
  /**
   * The hashes of the member ids whose locks have been tied to a connection instead of a deadline, under
   * this leader or an earlier one. A new leader checks which of these members are gone, and gives their
   * locks a fixed deadline.
   */
  readonly knownHolders: Set<number> = new Set();
  /** Defined while an ordered queue that has spilled jobs reads those that an earlier leader may have delivered. */
  spilledBusyKeys: SpilledBusyKeys | undefined;
  /** Whether spilled jobs count towards `spilledBusyKeys`. Only those that were loaded do, so it ends with the load. */
  isLoading = false;
  /** The loaded state's `reservedEnd`. */
  #inheritedEnd = 0;
  /** Holds what `index` and `packed` have spilled. */
  #pages: ScratchPages | undefined;
  readonly voidBlocks: VoidBlocks = new VoidBlocks();
  readonly #refill: Refill;
  readonly #dirtyBlocks = new Set<number>();
  /**
   * The blocks in which a parent job has changed. They are stored before the other blocks, so that a crash cannot
   * leave a parent waiting for a child that is gone. The value is true if the parent is a redriven dead letter, whose
   * block is stored first of all.
   */
  readonly #parentBlocks = new Map<number, boolean>();
  /**
   * The number of the range of offsets (`blockOf`) that was last marked as changed, or -1. Consecutive
   * jobs usually lie in the same range, so remembering it saves a set lookup for each.
   */
  #lastTouched = -1;
  #storedHead = unstarted;
  #storedBookkeeping = emptyBookkeeping;
  /**
   * The position to which the queue was reset, while that reset has not been put into a state write;
   * otherwise undefined.
   */
  #resetHead: Head | undefined;
  readonly #details: JobDetails = {
    lockOf: (offset) => this.index.locks.get(offset) ?? this.index.revoked.locks.get(offset)!,
    isHolder: (owner) => this.knownHolders.size > 0 && this.knownHolders.has(owner),
    failureOf: (offset) => this.index.dead.get(offset)!,
    revocationOf: (offset) => this.index.revoked.get(offset)?.ending,
    rulesOf: (offset) => this.index.rules.get(offset),
  };

  constructor(refill: Refill) {
    this.#refill = refill;
    this.index = new JobIndex(this.packed, this.keyWindow, refill);
  }

  get isStarted(): boolean {
    return this.head !== unstarted;
  }

  /** The numbers of the blocks with changed jobs, which the next `takeChanges` will encode. */
  get dirtyBlocks(): ReadonlySet<number> {
    return this.#dirtyBlocks;
  }

  get hasChanges(): boolean {
    if (this.finished.log.hasChanges || this.keyWindow.log.hasChanges || !this.voidBlocks.isEmpty) return true;
    if (this.skipped.hasChanges) return true;
    return this.#dirtyBlocks.size > 0 || this.head !== this.#storedHead || this.bookkeeping !== this.#storedBookkeeping;
  }

  record(change: Partial<Bookkeeping>): void {
    this.bookkeeping = { ...this.bookkeeping, ...change };
  }

  /**
   * Marks the job at `offset` as changed, so that the next write to the coordinator stores it. That
   * write includes all jobs in the same range of offsets (`blockOf`).
   */
  touch(offset: number): void {
    const block = blockOf(offset);
    if (block !== this.#lastTouched) this.#dirtyBlocks.add(block);
    this.#lastTouched = block;
  }

  /**
   * Marks the parent job at `offset` as changed, and makes sure that it is stored before its child jobs. If a child's
   * removal were stored first and the leader then crashed, the parent would wait forever.
   * @param isRedriven whether the parent is a redriven dead letter.
   */
  touchParent(offset: number, isRedriven: boolean): void {
    this.touch(offset);
    this.#parentBlocks.set(blockOf(offset), isRedriven || this.#parentBlocks.get(blockOf(offset)) === true);
  }

  /**
   * Loads one block of the queue's stored state.
   * @returns how many of the block's jobs were ignored, because the stored position says that they are
   *   finished (below `head.floor`) or not read yet (from `head.readOffset` on).
   */
  restore(block: QueueStateBlock, lockMs: number, now: Instant): number {
    if (block.index === headIndex) {
      ({ head: this.head, bookkeeping: this.bookkeeping } = decodeHead(block));
      this.#storedHead = this.head;
      this.#storedBookkeeping = this.bookkeeping;
      this.#inheritedEnd = this.bookkeeping.reservedEnd;
      this.isLoading = true;
      return 0;
    }
    if (this.finished.log.owns(block)) {
      this.finished.log.restore(block);
      return 0;
    }
    if (this.keyWindow.log.owns(block)) {
      this.keyWindow.restore(block);
      return 0;
    }
    if (this.skipped.restore(block)) return 0;
    const { packed, jobs } = decodeBlock(block);
    const packable: PackedJob[] = [];
    let voided = packed === undefined ? 0 : this.#restorePacked(block, packed);
    for (const stored of jobs) {
      const { job, cause, target, revocation, rules } = stored;
      if (this.#isVoid(job.offset)) {
        this.#touchVoid(job.offset);
        if (revocation === undefined) voided += 1;
        continue;
      }
      if (job.state === "delayed" && isPackable(job, rules)) {
        packable.push({ job, rules, isUnregistered: false });
        continue;
      }
      if (rules !== undefined) this.index.rules.add(job.offset, rules);
      if (revocation !== undefined) {
        this.index.addRevoked({ job, ending: revocation }, restoredLock(stored, lockMs, now));
        continue;
      }
      this.index.add(job, { cause, target });
      if (stored.isHeld) this.knownHolders.add(stored.owner);
      if (stored.isAccepted) this.index.acceptEarly(job, stored.owner);
      else if (job.state === "locked") this.index.locks.add(job.offset, restoredLock(stored, lockMs, now));
    }
    this.packed.add(packable);
    return voided;
  }

  /**
   * Gives a stored deadline to each lock from the previous leader whose worker may be gone. Otherwise
   * every change of leader would restart the lock. This applies to the locks of dead nodes, of unknown
   * workers, and of cancelled or purged jobs. A live worker can still renew its lock.
   * @param liveOwners the hashes of the live nodes' member ids.
   */
  orphanRestoredLocks(liveOwners: readonly number[], now: Instant): void {
    const { locks, revoked } = this.index;
    const gone = [...this.knownHolders].filter((owner) => !liveOwners.includes(owner));
    const leaseEndMs = now.monotonicMs + reservationLeaseMs;
    const offsets = [
      ...gone.flatMap((owner) => locks.orphan(owner, now.monotonicMs, now)),
      ...locks.orphan(unknownOwner, leaseEndMs, now),
      ...revoked.locks.orphan(undefined, leaseEndMs, now),
    ];
    for (const offset of offsets) this.touch(offset);
  }

  /** Moves a bounded part of the jobs and their indexes to disk, and returns whether there was any. */
  spill(scratch: Scratch): boolean {
    const { index, packed } = this;
    this.#pages ??= scratch.newPages();
    const notesKeys = this.isLoading && index.keys.order !== undefined && this.head.readOffset < this.#inheritedEnd;
    if (notesKeys) this.spilledBusyKeys ??= new SpilledBusyKeys(scratch.newPages());
    const blocks =
      index.table.spill(this.#pages, notesKeys ? this.spilledBusyKeys!.add : undefined) + packed.spill(this.#pages);
    return blocks + index.spill(this.#pages) + index.keys.spill(scratch) + this.voidBlocks.spill(scratch) > 0;
  }

  reset(offset: number, readEpoch: number): void {
    this.voidBlocks.adopt([this.index.table.blocks, this.packed.blocks], this.#pages, this.#dirtyBlocks);
    this.#pages = undefined;
    this.#inheritedEnd = 0;
    this.index.keys.dropSpilled();
    for (const block of this.index.revoked.blockNumbers()) this.#dirtyBlocks.add(block);
    this.packed = new PackedJobs();
    const { views } = this.index;
    this.index = new JobIndex(this.packed, this.keyWindow, this.#refill);
    this.finished.forgetDurations();
    this.lastCauses.clear();
    for (const view of views) {
      view.restart();
      this.index.views.add(view);
    }
    this.head = { floor: offset, readOffset: offset, readEpoch };
    this.#resetHead = this.head;
  }

  /**
   * Encodes the queue's position and counters as they were last written (`takeChanges`), but with a new
   * `reservedEnd`: the offset below which the next leader must assume that unread jobs were delivered.
   */
  lastHeadWithReservation(reservedEnd: number): QueueStateBlock {
    return encodeHead(this.#storedHead, { ...this.#storedBookkeeping, reservedEnd });
  }

  /**
   * Encodes the pieces of the queue's state that have changed since the last call, in the order in
   * which they must be stored. If the queue was reset, the position that it was reset to comes first,
   * which invalidates the jobs stored earlier. The current read position comes last.
   */
  takeChanges(): QueueStateBlock[] {
    const blocks: QueueStateBlock[] = [];
    const { floor, readOffset } = this.head;
    if (!this.voidBlocks.isEmpty) this.voidBlocks.take(blockOf(floor), blockOf(readOffset) + 1, this.#dirtyBlocks);
    if (readOffset >= this.#inheritedEnd) {
      this.spilledBusyKeys?.close();
      this.spilledBusyKeys = undefined;
    }
    // A crash must not leave a job finished without its bit.
    if (this.skipped.hasChanges) this.skipped.takeChanges(blocks);
    if (this.#resetHead !== undefined) blocks.push(encodeHead(this.#resetHead, this.bookkeeping));
    this.keyWindow.log.takeChanges(blocks);
    for (const block of this.#parentBlocks.size === 0 ? this.#dirtyBlocks : this.#parentsFirst())
      blocks.push(withPacked(this.#packedIn(block), this.#encode(block)));
    this.finished.log.takeChanges(blocks);
    if (this.head !== (this.#resetHead ?? this.#storedHead) || this.bookkeeping !== this.#storedBookkeeping)
      blocks.push(encodeHead(this.head, this.bookkeeping));
    this.#dirtyBlocks.clear();
    this.#lastTouched = -1;
    this.#storedHead = this.head;
    this.#storedBookkeeping = this.bookkeeping;
    this.#resetHead = undefined;
    return blocks;
  }

  /**
   * Lists the blocks whose jobs must be stored, starting with those in which a parent job has changed. If a child's
   * removal were stored first and the leader then crashed, the parent would wait forever.
   */
  #parentsFirst(): Iterable<number> {
    const parents = [...this.#parentBlocks].sort(
      ([one, isOneRedriven], [other, isOtherRedriven]) =>
        Number(isOtherRedriven) - Number(isOneRedriven) || one - other,
    );
    this.#parentBlocks.clear();
    return new Set([...parents.map(([block]) => block), ...this.#dirtyBlocks]);
  }

  /** Has the block of a void job rewritten, at once unless too many blocks wait for that. */
  #touchVoid(offset: number): void {
    if (this.#dirtyBlocks.size < stepJobs) this.touch(offset);
    else this.voidBlocks.loaded.set(blockOf(offset), true);
  }

  #isVoid(offset: number): boolean {
    return offset < this.head.floor || offset >= this.head.readOffset;
  }

  /** Loads a stored block's packed jobs, and returns how many of them were ignored as finished or unread. */
  #restorePacked({ index, bytes }: QueueStateBlock, packed: PackedBlock): number {
    const { offsets, byteLength } = packed;
    const leftOut: number[] = [];
    for (let row = 0; row < offsets.length; row += 1) if (this.#isVoid(offsets[row]!)) leftOut.push(row);
    if (leftOut.length > 0) this.#touchVoid(offsets[0]!);
    const isWhole = leftOut.length === 0 && byteLength === bytes.length;
    if (leftOut.length < offsets.length)
      this.packed.set(index - 1, isWhole ? keepable(bytes) : packed.without(leftOut));
    const { order } = this.index.keys;
    if (order !== undefined) for (const job of this.packed.placedIn(index - 1)) order.place(job);
    return leftOut.length;
  }

  /** Returns a block's packed jobs. Invariant: a job is packed, in the index or revoked, but only one of these. */
  #packedIn(block: number): Uint8Array | undefined {
    const bytes = this.packed.bytesOf(block);
    const isApart = bytes === undefined || !this.#jobsIn(block).some(({ offset }) => hasPackedJob(bytes, offset));
    invariant(isApart, "a job is both packed and in the index");
    return bytes;
  }

  #encode(block: number): QueueStateBlock {
    const { table, rules, revoked } = this.index;
    if (rules.size + revoked.locks.size > 0) return encodeJobs(block, this.#jobsIn(block), this.#details);
    const { firsts, lengths } = table.runsInBlock(block, this.#details.lockOf, encodedJobs);
    return encodeJobs(block, firsts, this.#details, lengths);
  }

  #jobsIn(block: number): Job[] {
    const { table, revoked } = this.index;
    const jobs = table.inBlock(block, encodedJobs);
    if (revoked.locks.size === 0) return jobs;
    return [...jobs, ...revoked.inBlock(block).map(({ job }) => job)].sort((one, other) => one.offset - other.offset);
  }
}

/**
 * Rebuilds a job's lock when a leader loads the queue's stored state. An ordinary lock gets its whole
 * duration again. A lock whose worker may be dead keeps its stored deadline. So does a lock whose
 * duration the worker chose, except that the worker gets enough time to find the new leader and renew
 * it.
 */
function restoredLock(
  { owner, chosenLock, orphanedUntilMs, revocation }: StoredJob,
  groupMs: number,
  now: Instant,
): Lock {
  const restarted = owner === unknownOwner ? reservedLock(groupMs, now) : newLock(owner, groupMs, undefined, now);
  if (orphanedUntilMs !== undefined) return orphanedLock(restarted, orphanedUntilMs, now);
  if (chosenLock === undefined) return restarted;
  const { durationMs, wallDeadlineMs } = chosenLock;
  const graceMs = revocation === undefined ? groupMs : reservationLeaseMs;
  const leftMs = Math.min(durationMs, Math.max(wallDeadlineMs - now.wallMs, graceMs));
  return { ...newLock(owner, groupMs, leftMs, now), durationMs };
}

// How the job table packs the jobs of one block into an array of numbers.

import type { JobState } from "@varve/api";
import { jobPriorityMax } from "@varve/model";

/** A copy of an unfinished job's row in the `JobTable`. Changes take effect only with `JobTable.put`. */
export interface Job {
  readonly offset: number;
  state: JobState;
  deliveryCount: number;
  /**
   * How many of the job's deliveries do not count as attempts, as when another job may have crashed the
   * worker.
   */
  readonly excused: number;
  /** Wall time at which the job became, or becomes, deliverable. */
  dueMs: number;
  /** The hash of the record's key, or 0 for a record without a key. */
  readonly keyHash: number;
  /** The job's priority, 0 by default. Jobs with a higher priority are delivered first. */
  readonly priority: number;
  /** Wall time from which the job is not delivered; 0 for never. */
  readonly expiresMs: number;
  /**
   * Whether the job's outcome is reported to the coordinator for lookups, as for a job with an id or a
   * kept result.
   */
  readonly isTracked: boolean;
  /**
   * Whether the other jobs with the same key must wait for this job even while its delivery count is 0.
   * Normally only a delivered job makes them wait. The flag keeps the order when a job is handed back,
   * is postponed, or is next for its key but cannot run yet.
   */
  keepsKeyPlace: boolean;
}

/**
 * Whether the undelivered jobs with the same key must wait for this job, if the queue is ordered by key. They must
 * once it has been delivered, or if it is flagged with `keepsKeyPlace`.
 */
export function hasPlace(job: Job | undefined): boolean {
  return job !== undefined && (job.deliveryCount > 0 || job.keepsKeyPlace);
}

/**
 * The priorities of *reopened* jobs: finished ones that a repair runs again. No record can ask for them, so they mark
 * such jobs, and keep the other jobs of their keys behind. A key's `first` one is marked, so that a cancel can tell
 * whether the key is begun. Both have the same rank.
 */
export const reopenedPriority: Record<"first" | "later", number> = {
  first: jobPriorityMax + 1,
  later: jobPriorityMax + 2,
};

export function isReopened(job: Job | undefined): boolean {
  return job !== undefined && job.priority > jobPriorityMax;
}

/** The epochs from here on stand for reopenings. Leaders reach them only after about a thousand promotions. */
export const reopenedEpochMin: number = 2 ** 31 - 2 ** 24;

/**
 * What stands for the leader epoch in the batch that delivers a reopened job; undefined for any other job. The delivery
 * count starts again at a reopening, so it cannot tell this delivery from an earlier one whose ack is resent. Workers
 * other than Kafka's return the epoch with their acks. This one comes from the stored due time.
 */
export function reopenedEpochOf(job: Job): number | undefined {
  return isReopened(job) ? reopenedEpochMin + (Math.floor(job.dueMs) % 2 ** 24) : undefined;
}

export const blockOffsets = 256;

export const states: readonly JobState[] = ["ready", "locked", "delayed", "blocked", "dead"];
/**
 * How many array elements one job takes in the arrays of numbers in which a `JobTable` stores its jobs. In order,
 * they hold:
 * 1. Its offset relative to the array's range of offsets, its state and its delivery counts.
 * 2. Its due time.
 * 3. Its key hash, priority and flags.
 * 4. Its expiry time.
 */
export const stride = 4;
/** The multiplier that packs a job's priority and flags into one number, above the 32 bits of its key hash. */
export const traitsFactor: number = 2 ** 32;
export const stateShift = 8;
export const excusedShift = 11;
export const countShift = 14;
/** The state code that marks a job as deleted while it still takes up space in the job table's array of numbers. */
export const finished = 7;

/**
 * The length of an array of numbers that has space for a job at each of the 256 offsets in one block of the job
 * table.
 */
const fullLength = blockOffsets * stride;
/**
 * The number of jobs at which a block of the job table gets an array of the maximum size (`fullLength`),
 * which saves growing its array step by step.
 */
const fullArrayJobsMin = 32;
/**
 * Full-size arrays that blocks of jobs no longer use, kept for reuse by any job table. Working through a
 * backlog deletes blocks as fast as it adds them, so reuse saves most allocations.
 */
const spareArrays: number[][] = [];
const spareArraysMax = 192;

export interface Block {
  readonly number: number;
  /**
   * The jobs of this block in offset order, each encoded as `stride` numbers. From the index `end` on, the array is
   * unused.
   */
  entries: number[];
  end: number;
  /** The number of unfinished jobs in the block. Invariant: at least 1, since an empty block is deleted. */
  size: number;
  /** Whether the block has ever held a job with a priority above 0. */
  hasUrgent: boolean;
}

/** Returns the number of the *block* that holds `offset`: an aligned range of 256 offsets, stored as one record. */
export function blockOf(offset: number): number {
  return Math.floor(offset / blockOffsets);
}

export function positionOf(packed: number): number {
  return packed & (blockOffsets - 1);
}

export function stateCode(packed: number): number {
  return (packed >> stateShift) & 7;
}

/** Whether the job at the index `at` equals the job before it, and has the next offset. */
export function repeatsPrevious(entries: readonly number[], at: number): boolean {
  const previous = at - stride;
  return (
    entries[at] === entries[previous]! + 1 &&
    entries[at + 1] === entries[previous + 1] &&
    entries[at + 2] === entries[previous + 2] &&
    entries[at + 3] === entries[previous + 3]
  );
}

function blankJob(): Job {
  return {
    offset: 0,
    state: "ready",
    deliveryCount: 0,
    excused: 0,
    dueMs: 0,
    keyHash: 0,
    priority: 0,
    expiresMs: 0,
    isTracked: false,
    keepsKeyPlace: false,
  };
}

export function read(block: number, entries: readonly number[], at: number, into: Job = blankJob()): Job {
  const job: { -readonly [Field in keyof Job]: Job[Field] } = into;
  const packed = entries[at]!;
  const traits = Math.floor(entries[at + 2]! / traitsFactor);
  job.offset = block * blockOffsets + positionOf(packed);
  job.state = states[stateCode(packed)]!;
  job.deliveryCount = packed >> countShift;
  job.excused = (packed >> excusedShift) & 7;
  job.dueMs = entries[at + 1]!;
  job.keyHash = entries[at + 2]! | 0;
  job.priority = traits >> 2;
  job.expiresMs = entries[at + 3]!;
  job.isTracked = (traits & 1) !== 0;
  job.keepsKeyPlace = (traits & 2) !== 0;
  return job;
}

/**
 * Makes space for `count` more jobs at the end of the array that holds one block. The caller must write them in
 * order.
 * @returns the array index at which the first new job goes.
 */
export function extend(block: Block, count: number): number {
  const { entries, end } = block;
  block.end += count * stride;
  if (block.end >= fullArrayJobsMin * stride && entries.length < fullLength) {
    block.entries = spareArrays.pop() ?? Array.from({ length: fullLength }, () => Number.NaN);
    for (let at = 0; at < end; at += 1) block.entries[at] = entries[at]!;
  }
  return end;
}

/**
 * Makes space for one job in the array that holds its block, keeping the jobs in offset order.
 * @param position the job's offset within the block.
 * @returns the array index at which the job goes.
 */
export function insert(block: Block, position: number): number {
  let at = extend(block, 1);
  const { entries } = block;
  for (; at > 0 && positionOf(entries[at - stride]!) > position; at -= stride)
    for (let field = 0; field < stride; field += 1) entries[at + field] = entries[at - stride + field]!;
  return at;
}

/**
 * Frees the spare capacity of a block's array of jobs, if less than the fraction `share` of the array is
 * in use.
 */
export function shrinkBelow(block: Block, share: number): void {
  const { entries, end } = block;
  if (end >= share * entries.length) return;
  block.entries = entries.slice(0, end);
  recycle(entries);
}

export function recycle(entries: number[]): void {
  if (entries.length === fullLength && spareArrays.length < spareArraysMax) spareArrays.push(entries);
}

export function dropFinished(block: Block): void {
  const { entries } = block;
  let end = 0;
  for (let at = 0; at < block.end; at += stride) {
    if (stateCode(entries[at]!) === finished) continue;
    for (let field = 0; field < stride; field += 1) entries[end++] = entries[at + field]!;
  }
  block.end = end;
  shrinkBelow(block, 1 / 4);
}

/**
 * Finds the job at `offset` in the array that holds its block, by binary search. It also finds a deleted job (state
 * `finished`) that has not been dropped yet, so the caller must check the state.
 * @returns the array index at which the job's numbers start, or -1.
 */
export function find({ entries, end }: Block, offset: number): number {
  const position = offset - blockOf(offset) * blockOffsets;
  let low = 0;
  let high = Math.min(end / stride - 1, position - positionOf(entries[0]!));
  for (let middle = high; low <= high; middle = (low + high) >> 1) {
    const found = positionOf(entries[middle * stride]!);
    if (found === position) return middle * stride;
    if (found < position) low = middle + 1;
    else high = middle - 1;
  }
  return -1;
}

/** Appends copies of a block's ready jobs with a priority above 0 to `jobs`, ascending. */
export function addUrgent({ number, entries, end, hasUrgent }: Block, jobs: Job[]): void {
  for (let at = 0; hasUrgent && at < end; at += stride)
    if (entries[at + 2]! >= 4 * traitsFactor && stateCode(entries[at]!) === 0) jobs.push(read(number, entries, at));
}

/** Visits the key hash of each job in a block which a new job without a priority would wait for. */
export function forEachBusyKey({ entries, end }: Block, visit: (keyHash: number) => void): void {
  for (let at = 0; at < end; at += stride) {
    const state = states[stateCode(entries[at]!)];
    const traits = entries[at + 2]!;
    const isAhead = entries[at]! >> countShift > 0 || (state !== "delayed" && traits >= 0);
    if (isAhead && state !== undefined && state !== "dead") visit(traits | 0);
  }
}

/** The earliest due time of a block's jobs that are not delayed; Infinity if there is none. */
export function oldestDueMsIn({ entries, end }: Block): number {
  const delayed = states.indexOf("delayed");
  let oldestMs = Number.POSITIVE_INFINITY;
  for (let at = 0; at < end; at += stride) {
    const code = stateCode(entries[at]!);
    if (entries[at + 1]! < oldestMs && code !== delayed && code !== finished) oldestMs = entries[at + 1]!;
  }
  return oldestMs;
}

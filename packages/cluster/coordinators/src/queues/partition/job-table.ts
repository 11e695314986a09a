// The unfinished jobs of a partition, grouped into blocks of consecutive offsets. A block is one
// array of unboxed numbers, so a job costs 32 bytes. Finished jobs are marked, and dropped from
// their block once they are the majority.

import { appended, invariant } from "@varve/model";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillBlockMap } from "../spill/spill-map.ts";
import {
  addUrgent,
  type Block,
  blockOf,
  blockOffsets,
  countShift,
  dropFinished,
  excusedShift,
  extend,
  find,
  finished,
  forEachBusyKey,
  insert,
  type Job,
  oldestDueMsIn,
  positionOf,
  read,
  recycle,
  repeatsPrevious,
  shrinkBelow,
  stateCode,
  stateShift,
  states,
  stride,
  traitsFactor,
} from "./job-rows.ts";
import { SpilledRows } from "./spilled-rows.ts";
import type { BlockNumbers } from "./void-blocks.ts";

export class JobTable {
  /** Whether a job with a priority other than 0 was added since the table was last empty. */
  hasPriorities = false;
  readonly #spilled = new SpilledRows();
  readonly #blocks = new SpillBlockMap(this.#spilled);
  #lastUsed: Block | undefined;
  /**
   * Identifies the range of offsets (`blockOf`) for which the table last allocated an array; -1 before
   * the first job.
   */
  #newestBlock = -1;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get blockCount(): number {
    return this.#blocks.size;
  }

  /** The number of jobs that are in memory. */
  get residentSize(): number {
    return this.#size - this.#spilled.jobCount;
  }

  get blocks(): BlockNumbers {
    return this.#blocks;
  }

  /**
   * Moves a bounded number of blocks to disk, and returns their number.
   * @param onBusyKey gets the keys that `busyKeys` will no longer find.
   */
  spill(pages: ScratchPages, onBusyKey: ((keyHash: number) => void) | undefined): number {
    this.#lastUsed = undefined;
    this.#spilled.onBusyKey = onBusyKey;
    return this.#blocks.spill(pages);
  }

  /** The number of the first block from `block` on that has jobs; Infinity if there is none. */
  nextBlock(block: number): number {
    return this.#blocks.ceiling(block);
  }

  has(offset: number): boolean {
    return this.#find(offset) >= 0;
  }

  get(offset: number): Job | undefined {
    const at = this.#find(offset);
    return at < 0 ? undefined : read(blockOf(offset), this.#block(blockOf(offset))!.entries, at);
  }

  /** Updates an existing job, or adds one. */
  put({
    offset,
    state,
    deliveryCount,
    excused,
    dueMs,
    keyHash,
    priority,
    expiresMs,
    isTracked,
    keepsKeyPlace,
  }: Job): void {
    const number = blockOf(offset);
    const position = offset - number * blockOffsets;
    const packed =
      position | (states.indexOf(state) << stateShift) | (excused << excusedShift) | (deliveryCount << countShift);
    const block = this.#block(number);
    const traits = (keyHash >>> 0) + (4 * priority + (keepsKeyPlace ? 2 : 0) + (isTracked ? 1 : 0)) * traitsFactor;
    if (block === undefined) {
      // The previous block will probably get no more jobs.
      const previous = this.#blocks.resident.get(this.#newestBlock);
      if (previous !== undefined) shrinkBelow(previous, 3 / 4);
      this.#newestBlock = number;
      this.#blocks.set(number, {
        number,
        entries: [packed, dueMs, traits, expiresMs],
        end: stride,
        size: 1,
        hasUrgent: priority > 0,
      });
    } else {
      const found = position > positionOf(block.entries[block.end - stride]!) ? -1 : find(block, offset);
      const at = found < 0 ? insert(block, position) : found;
      // A job that was deleted in order to be packed may still have its entry.
      const isKnown = found >= 0 && stateCode(block.entries[at]!) !== finished;
      block.entries[at] = packed;
      block.entries[at + 1] = dueMs;
      block.entries[at + 2] = traits;
      if (isKnown) return;
      block.entries[at + 3] = expiresMs;
      block.size += 1;
      block.hasUrgent ||= priority > 0;
    }
    this.hasPriorities = priority !== 0 || (this.hasPriorities && this.#size > 0);
    this.#size += 1;
  }

  /**
   * Adds copies of the table's last job, which is at `offset`, at the next `count` offsets. The job and its copies
   * must lie in one block.
   */
  repeat(offset: number, count: number): void {
    const block = this.#block(blockOf(offset))!;
    invariant(
      find(block, offset) === block.end - stride && blockOf(offset + count) === block.number,
      "a run of jobs leaves its block",
    );
    const start = extend(block, count);
    const { entries, end } = block;
    for (let at = start, from = start - stride; at < end; at += stride) {
      entries[at] = entries[at - stride]! + 1;
      entries[at + 1] = entries[from + 1]!;
      entries[at + 2] = entries[from + 2]!;
      entries[at + 3] = entries[from + 3]!;
    }
    block.size += count;
    this.#size += count;
  }

  /**
   * Counts the consecutive jobs from `offset` on that have the same state and delivery counts, so that
   * they can be locked or finished in one step. The count is at least 1. It stops at the next multiple
   * of 256 offsets, and at a job with a priority or a flag such as `isTracked`.
   * @param isKeyAlone whether it also stops at a job with a record key.
   */
  runLength(offset: number, countMax: number, isKeyAlone: boolean): number {
    const block = this.#block(blockOf(offset))!;
    const { entries } = block;
    const first = find(block, offset);
    const limit = Math.min(countMax, (block.end - first) / stride);
    const traitsEnd = isKeyAlone ? 1 : traitsFactor;
    let count = 0;
    for (let at = first; count < limit; at += stride, count += 1) {
      const traits = entries[at + 2]!;
      if (entries[at] !== entries[first]! + count || traits < 0 || traits >= traitsEnd) break;
    }
    return Math.max(1, count);
  }

  /** Copies the state and delivery counts of the job at `offset` to the next `count - 1` jobs. */
  spread(offset: number, count: number): void {
    const block = this.#block(blockOf(offset))!;
    const { entries } = block;
    const first = find(block, offset);
    for (let index = 1; index < count; index += 1) entries[first + index * stride] = entries[first]! + index;
  }

  /** Removes `count` consecutive jobs from `offset` on. They must all exist, and lie in one block. */
  delete(offset: number, count = 1): void {
    const block = this.#block(blockOf(offset))!;
    const first = find(block, offset);
    for (let index = 0; index < count; index += 1) block.entries[first + index * stride]! |= finished << stateShift;
    invariant(first >= 0 && count <= block.size, "jobs were deleted that their block does not hold");
    block.size -= count;
    this.#size -= count;
    if (block.size === 0) {
      this.#blocks.delete(block.number);
      this.#lastUsed = undefined;
      recycle(block.entries);
    } else if (2 * block.size * stride < block.end) dropFinished(block);
  }

  /**
   * Copies of the unfinished jobs in one block, in offset order.
   * @param reused objects to overwrite instead of allocating new ones. The array grows as needed.
   */
  inBlock(block: number, reused: Job[] = []): Job[] {
    const { entries = [], end = 0 } = this.#blocks.peek(block) ?? {};
    let count = 0;
    for (let at = 0; at < end; at += stride) {
      if (stateCode(entries[at]!) === finished) continue;
      reused[count] = read(block, entries, at, reused[count]);
      count += 1;
    }
    return reused.slice(0, count);
  }

  /** Copies of the delayed jobs in one block that are due after the Unix time `afterMs`, ascending. */
  delayedIn(block: number, afterMs: number): Job[] {
    const { entries = [], end = 0 } = this.#blocks.peek(block) ?? {};
    const jobs: Job[] = [];
    for (let at = 0; at < end; at += stride)
      if (entries[at + 1]! > afterMs && states[stateCode(entries[at]!)] === "delayed")
        jobs.push(read(block, entries, at));
    return jobs;
  }

  /**
   * Divides the unfinished jobs in one block into runs, so that each run can be encoded once. A run is a single job,
   * or consecutive ready or locked jobs that differ only in their offsets.
   * @param lockOf returns a locked job's lock. The jobs of a run share one.
   * @param reused objects to overwrite instead of allocating new ones. The array grows as needed.
   * @returns a copy of each run's first job, and the run's length.
   */
  runsInBlock(block: number, lockOf: (offset: number) => object, reused: Job[]): { firsts: Job[]; lengths: number[] } {
    const { entries = [], end = 0 } = this.#blocks.peek(block) ?? {};
    let lengths: number[] = [];
    for (let at = 0, length = 1; at < end; at += length * stride, length = 1) {
      if (stateCode(entries[at]!) === finished) continue;
      const first = read(block, entries, at, reused[lengths.length]);
      const lock = first.state === "locked" ? lockOf(first.offset) : undefined;
      const lengthMax = lock !== undefined || first.state === "ready" ? (end - at) / stride : 1;
      while (
        length < lengthMax &&
        repeatsPrevious(entries, at + length * stride) &&
        (lock === undefined || lockOf(first.offset + length) === lock)
      )
        length += 1;
      reused[lengths.length] = first;
      lengths = appended(lengths, length);
    }
    return { firsts: reused.slice(0, lengths.length), lengths };
  }

  /**
   * Yields copies of the jobs from the offset `start` on, ascending. The caller may update or delete jobs
   * meanwhile.
   */
  *from(start: number): Iterable<Job> {
    for (const block of this.#blocks.keysFrom(blockOf(start)))
      for (const job of this.inBlock(block)) if (job.offset >= start) yield job;
  }

  /**
   * Copies of the jobs in one block that have been delivered, or that are next for their record key
   * (`keepsKeyPlace`), ascending. It decodes no others.
   */
  startedIn(block: number): Job[] {
    const { entries = [], end = 0 } = this.#blocks.peek(block) ?? {};
    const jobs: Job[] = [];
    for (let at = 0; at < end; at += stride) {
      const isStarted = entries[at]! >> countShift > 0 || (Math.floor(entries[at + 2]! / traitsFactor) & 2) !== 0;
      if (isStarted && stateCode(entries[at]!) !== finished) jobs.push(read(block, entries, at));
    }
    return jobs;
  }

  /** Copies of up to `limit` ready jobs with a priority above 0, lowest offsets first. */
  urgent(limit: number): Job[] {
    const resident: Job[] = [];
    for (const block of this.#blocks.resident.ascending()) if (resident.length < limit) addUrgent(block, resident);
    const spilled: Job[] = [];
    for (const number of this.#spilled.urgentBlocks(limit))
      if (spilled.length < limit) addUrgent(this.#blocks.peek(number)!, spilled);
    return [...resident, ...spilled].sort((one, other) => one.offset - other.offset).slice(0, limit);
  }

  /** The hashes of the keys that have a resident job which a new job without a priority would wait for. */
  busyKeys(): Set<number> {
    const keys = new Set<number>();
    const add = (keyHash: number) => keys.add(keyHash);
    for (const block of this.#blocks.resident.values()) forEachBusyKey(block, add);
    return keys;
  }

  /** The earliest due time of the jobs that are not delayed; Infinity if there is none. */
  oldestDueMs(): number {
    let oldestMs = this.#spilled.oldestDueMs;
    for (const block of this.#blocks.resident.values()) oldestMs = Math.min(oldestMs, oldestDueMsIn(block));
    return oldestMs;
  }

  /** The index of an unfinished job in the array of numbers for its range of offsets, or -1 if there is no such job. */
  #find(offset: number): number {
    const block = this.#block(blockOf(offset));
    const at = block === undefined ? -1 : find(block, offset);
    return at < 0 || stateCode(block!.entries[at]!) === finished ? -1 : at;
  }

  #block(number: number): Block | undefined {
    if (this.#lastUsed?.number !== number) this.#lastUsed = this.#blocks.get(number);
    return this.#lastUsed;
  }
}

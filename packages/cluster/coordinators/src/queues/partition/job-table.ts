// The unfinished jobs of a partition, grouped into blocks of consecutive offsets. A block is one
// array of unboxed numbers, so a job costs 32 bytes. Finished jobs are marked, and dropped from
// their block once they are the majority.

import type { JobState } from "@varve/api";

/** A copy of a job's entry. Changes take effect with `JobTable.put`. */
export interface Job {
  readonly offset: number;
  state: JobState;
  deliveryCount: number;
  /** Deliveries whose lock expired while other jobs may have been to blame. They are no attempts. */
  readonly excused: number;
  /** Wall time at which the job became, or becomes, deliverable. */
  dueMs: number;
  /** 0 for a record without a key. */
  readonly keyHash: number;
  /** Higher ones are delivered first. */
  readonly priority: number;
  /** Wall time from which the job is not delivered; 0 for never. */
  readonly expiresMs: number;
  /** The job has an id, so its ending is reported. */
  readonly isTracked: boolean;
  /** It was delivered with other jobs of its key, and keeps its place among them even if it is returned. */
  isInRun: boolean;
}

export const blockOffsets = 256;

const states: readonly JobState[] = ["ready", "locked", "delayed", "blocked", "dead"];
/** Per job: position, state and both counts in one number; due time; key hash with priority and flags; expiry. */
const stride = 4;
/** The factor of priority and flags, above the key hash. */
const traitsFactor = 2 ** 32;
const stateShift = 8;
const excusedShift = 11;
const countShift = 14;
/** The state code of a deleted entry. */
const finished = 7;

interface Block {
  readonly number: number;
  readonly entries: number[];
  /** Entries that are not finished; at least 1. */
  size: number;
  /** Whether it ever had a job with a priority above 0. */
  hasUrgent: boolean;
}

export function blockOf(offset: number): number {
  return Math.floor(offset / blockOffsets);
}

export class JobTable {
  /** Ascending, because jobs are added in offset order. */
  readonly #blocks = new Map<number, Block>();
  #lastUsed: Block | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get blockCount(): number {
    return this.#blocks.size;
  }

  blockNumbers(): Iterable<number> {
    return this.#blocks.keys();
  }

  has(offset: number): boolean {
    return this.#find(offset) >= 0;
  }

  get(offset: number): Job | undefined {
    const at = this.#find(offset);
    return at < 0 ? undefined : read(blockOf(offset), this.#block(blockOf(offset))!.entries, at);
  }

  /** Updates a job, or adds one above all others. */
  put({ offset, state, deliveryCount, excused, dueMs, keyHash, priority, expiresMs, isTracked, isInRun }: Job): void {
    const number = blockOf(offset);
    const position = offset - number * blockOffsets;
    const packed =
      position | (states.indexOf(state) << stateShift) | (excused << excusedShift) | (deliveryCount << countShift);
    const block = this.#block(number);
    const traits = (keyHash >>> 0) + (4 * priority + (isInRun ? 2 : 0) + (isTracked ? 1 : 0)) * traitsFactor;
    if (block === undefined) {
      this.#blocks.set(number, {
        number,
        entries: [packed, dueMs, traits, expiresMs],
        size: 1,
        hasUrgent: priority > 0,
      });
    } else if (position > positionOf(block.entries[block.entries.length - stride]!)) {
      block.entries.push(packed, dueMs, traits, expiresMs);
      block.size += 1;
      block.hasUrgent ||= priority > 0;
    } else {
      const at = find(block.entries, offset);
      block.entries[at] = packed;
      block.entries[at + 1] = dueMs;
      block.entries[at + 2] = traits;
      return;
    }
    this.#size += 1;
  }

  /**
   * How many consecutive jobs of one block, from this one on, have its state and counts. A job with a priority
   * or a flag is alone.
   */
  runLength(offset: number, countMax: number, isKeyAlone: boolean): number {
    const { entries } = this.#block(blockOf(offset))!;
    const first = find(entries, offset);
    const limit = Math.min(countMax, (entries.length - first) / stride);
    const traitsEnd = isKeyAlone ? 1 : traitsFactor;
    let count = 0;
    for (let at = first; count < limit; at += stride, count += 1) {
      const traits = entries[at + 2]!;
      if (entries[at] !== entries[first]! + count || traits < 0 || traits >= traitsEnd) break;
    }
    return Math.max(1, count);
  }

  /** Gives the next `count - 1` jobs of its run the state and counts of this one. */
  spread(offset: number, count: number): void {
    const { entries } = this.#block(blockOf(offset))!;
    const first = find(entries, offset);
    for (let index = 1; index < count; index += 1) entries[first + index * stride] = entries[first]! + index;
  }

  /** @param count within the job's run. The job must exist. */
  delete(offset: number, count = 1): void {
    const block = this.#block(blockOf(offset))!;
    const first = find(block.entries, offset);
    for (let index = 0; index < count; index += 1) block.entries[first + index * stride]! |= finished << stateShift;
    block.size -= count;
    this.#size -= count;
    if (block.size === 0) {
      this.#blocks.delete(block.number);
      this.#lastUsed = undefined;
    } else if (2 * block.size * stride < block.entries.length) dropFinished(block.entries);
  }

  /** @param reused objects to overwrite instead of allocating. It grows as needed. */
  inBlock(block: number, reused: Job[] = []): Job[] {
    const entries = this.#blocks.get(block)?.entries ?? [];
    let count = 0;
    for (let at = 0; at < entries.length; at += stride) {
      if (stateCode(entries[at]!) === finished) continue;
      reused[count] = read(block, entries, at, reused[count]);
      count += 1;
    }
    return reused.slice(0, count);
  }

  /** Ascending. The caller may update or delete jobs meanwhile. */
  *from(start: number): Iterable<Job> {
    for (const block of this.#blocks.keys()) {
      if (block < blockOf(start)) continue;
      for (const job of this.inBlock(block)) if (job.offset >= start) yield job;
    }
  }

  /** The first ready jobs with a priority above 0. */
  urgent(limit: number): Job[] {
    const jobs: Job[] = [];
    for (const { number, entries, hasUrgent } of this.#blocks.values()) {
      if (!hasUrgent) continue;
      for (let at = 0; at < entries.length && jobs.length < limit; at += stride)
        if (entries[at + 2]! >= 4 * traitsFactor && stateCode(entries[at]!) === 0) jobs.push(read(number, entries, at));
    }
    return jobs;
  }

  /** The earliest due time of the jobs that are not delayed; Infinity if there is none. */
  oldestDueMs(): number {
    const delayed = states.indexOf("delayed");
    let oldestMs = Number.POSITIVE_INFINITY;
    for (const { entries } of this.#blocks.values()) {
      for (let at = 0; at < entries.length; at += stride) {
        const code = stateCode(entries[at]!);
        if (entries[at + 1]! < oldestMs && code !== delayed && code !== finished) oldestMs = entries[at + 1]!;
      }
    }
    return oldestMs;
  }

  /** The index of an unfinished job in its block, or -1. */
  #find(offset: number): number {
    const block = this.#block(blockOf(offset));
    const at = block === undefined ? -1 : find(block.entries, offset);
    return at < 0 || stateCode(block!.entries[at]!) === finished ? -1 : at;
  }

  #block(number: number): Block | undefined {
    if (this.#lastUsed?.number !== number) this.#lastUsed = this.#blocks.get(number);
    return this.#lastUsed;
  }
}

function positionOf(packed: number): number {
  return packed & (blockOffsets - 1);
}

function stateCode(packed: number): number {
  return (packed >> stateShift) & 7;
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
    isInRun: false,
  };
}

function read(block: number, entries: readonly number[], at: number, into: Job = blankJob()): Job {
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
  job.isInRun = (traits & 2) !== 0;
  return job;
}

function dropFinished(entries: number[]): void {
  let end = 0;
  for (let at = 0; at < entries.length; at += stride) {
    if (stateCode(entries[at]!) === finished) continue;
    for (let field = 0; field < stride; field += 1) entries[end++] = entries[at + field]!;
  }
  entries.length = end;
}

/** Binary search that first tries where the entry is in a block without gaps. @returns its index, or -1. */
function find(entries: readonly number[], offset: number): number {
  const position = offset - blockOf(offset) * blockOffsets;
  let low = 0;
  let high = Math.min(entries.length / stride - 1, position - positionOf(entries[0]!));
  for (let middle = high; low <= high; middle = (low + high) >> 1) {
    const found = positionOf(entries[middle * stride]!);
    if (found === position) return middle * stride;
    if (found < position) low = middle + 1;
    else high = middle - 1;
  }
  return -1;
}

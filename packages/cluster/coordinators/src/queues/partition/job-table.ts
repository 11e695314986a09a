// The unfinished jobs of a partition, grouped into blocks of consecutive offsets. A block is one
// array of unboxed numbers, so a job costs 24 bytes and a finished job costs nothing.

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
}

export const blockOffsets = 256;

const states: readonly JobState[] = ["ready", "locked", "delayed", "blocked", "dead"];
/** Per job: position, state and both counts in one number; then due time; then key hash. */
const stride = 3;
const stateShift = 8;
const excusedShift = 11;
const countShift = 14;

export function blockOf(offset: number): number {
  return Math.floor(offset / blockOffsets);
}

export class JobTable {
  /** Ascending, because jobs are added in offset order. */
  readonly #blocks = new Map<number, number[]>();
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

  get(offset: number): Job | undefined {
    const block = blockOf(offset);
    const entries = this.#blocks.get(block);
    const at = find(entries, offset);
    return at < 0 ? undefined : read(block, entries!, at);
  }

  /** Updates a job, or adds one above all others. */
  put({ offset, state, deliveryCount, excused, dueMs, keyHash }: Job): void {
    const entries = this.#blocks.get(blockOf(offset));
    const packed =
      (offset % blockOffsets) |
      (states.indexOf(state) << stateShift) |
      (excused << excusedShift) |
      (deliveryCount << countShift);
    const at = find(entries, offset);
    if (at >= 0) {
      entries![at] = packed;
      entries![at + 1] = dueMs;
      return;
    }
    this.#size += 1;
    if (entries === undefined) this.#blocks.set(blockOf(offset), [packed, dueMs, keyHash]);
    else entries.push(packed, dueMs, keyHash);
  }

  /** The job must exist. */
  delete(offset: number): void {
    const entries = this.#blocks.get(blockOf(offset))!;
    for (let at = find(entries, offset) + stride; at < entries.length; at += 1) entries[at - stride] = entries[at]!;
    entries.length -= stride;
    this.#size -= 1;
    if (entries.length === 0) this.#blocks.delete(blockOf(offset));
  }

  inBlock(block: number): Job[] {
    const entries = this.#blocks.get(block) ?? [];
    const jobs: Job[] = [];
    for (let at = 0; at < entries.length; at += stride) jobs.push(read(block, entries, at));
    return jobs;
  }

  /** Ascending. The caller may update or delete jobs meanwhile. */
  *from(start: number): Iterable<Job> {
    for (const block of this.#blocks.keys()) {
      if (block < blockOf(start)) continue;
      for (const job of this.inBlock(block)) if (job.offset >= start) yield job;
    }
  }

  /** The earliest due time of the jobs that are not delayed; Infinity if there is none. */
  oldestDueMs(): number {
    const delayed = states.indexOf("delayed");
    let oldestMs = Number.POSITIVE_INFINITY;
    for (const entries of this.#blocks.values()) {
      for (let at = 0; at < entries.length; at += stride) {
        if (entries[at + 1]! < oldestMs && stateCode(entries[at]!) !== delayed) oldestMs = entries[at + 1]!;
      }
    }
    return oldestMs;
  }
}

function stateCode(packed: number): number {
  return (packed >> stateShift) & 7;
}

function read(block: number, entries: readonly number[], at: number): Job {
  const packed = entries[at]!;
  return {
    offset: block * blockOffsets + (packed & (blockOffsets - 1)),
    state: states[stateCode(packed)]!,
    deliveryCount: packed >> countShift,
    excused: (packed >> excusedShift) & 7,
    dueMs: entries[at + 1]!,
    keyHash: entries[at + 2]! | 0,
  };
}

/** Binary search. @returns the entry's index, or -1. */
function find(entries: readonly number[] | undefined, offset: number): number {
  const position = offset % blockOffsets;
  let low = 0;
  let high = (entries?.length ?? 0) / stride - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const found = entries![middle * stride]! & (blockOffsets - 1);
    if (found === position) return middle * stride;
    if (found < position) low = middle + 1;
    else high = middle - 1;
  }
  return -1;
}

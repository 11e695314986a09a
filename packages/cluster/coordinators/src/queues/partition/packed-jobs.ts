// Holds a partition's packed jobs, and finds those that are due or next for their key.

import { memberCodec } from "../spill/codecs.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillBlockMap } from "../spill/spill-map.ts";
import { blockOf, blockOffsets, type Job } from "./job-rows.ts";
import { hasPackedJob, PackedBlock, type PackedJob, packJobs } from "./packed-block.ts";
import { SweptHeap } from "./swept-heap.ts";
import type { BlockNumbers } from "./void-blocks.ts";

interface Block {
  /**
   * The block's packed jobs, as {@link PackedBlock} reads them. The bytes are never changed in place, because a
   * coordinator on the same node keeps the same ones.
   */
  readonly bytes: Uint8Array;
  readonly size: number;
  readonly blockedCount: number;
  readonly firstUnpackMs: number;
  readonly hasPlaced: boolean;
}

const stepBlocks = 4_096;
/**
 * The cost of re-encoding the packed jobs of one block, as the number of jobs that could be indexed in the same time.
 */
const rewriteCostJobs = 64;

/**
 * The *packed* jobs of a partition: jobs that only wait for their due time or their record key, and are kept outside
 * the job index in a few bytes each. Only their blocks are indexed. A job must be unpacked to be delivered.
 */
export class PackedJobs {
  size = 0;
  blockedCount = 0;
  /** The total size in bytes of the partition's packed jobs. */
  bytes = 0;
  /** The part of `bytes` that is on disk. */
  spilledBytes = 0;
  readonly #blocks = new SpillBlockMap<Block>({
    chunkBytes: 112,
    encode: ({ bytes }) => bytes,
    decode: (bytes, block) => summarize(block, bytes),
    moved: ({ bytes }, sign) => {
      this.spilledBytes += sign * bytes.length;
    },
  });
  /**
   * The blocks of offsets in which no job has been found due yet, ordered by when their first job is due or
   * expires.
   */
  readonly #waiting = new SweptHeap((block, dueMs) => this.#blocks.peek(block)?.firstUnpackMs === dueMs);
  /** The numbers of the blocks in which a packed job has been found due. */
  readonly #due = new SpillBlockMap(memberCodec);

  get blockCount(): number {
    return this.#blocks.size;
  }

  /**
   * The Unix time from which one of the packed jobs may be due or expired, so that `takeDue` should be called;
   * Infinity without jobs.
   */
  get nextDueMs(): number {
    if (this.size === 0) return Number.POSITIVE_INFINITY;
    return this.#due.size > 0 ? 0 : this.#waiting.firstRank;
  }

  get blocks(): BlockNumbers {
    return this.#blocks;
  }

  /** The number of entries in memory by which blocks are found when they are due. */
  get residentEntries(): number {
    return this.#waiting.residentSize + this.#due.resident.size;
  }

  /** Moves a bounded number of blocks and entries to disk, and returns their number. */
  spill(pages: ScratchPages): number {
    return this.#blocks.spill(pages) + this.#waiting.spill(pages) + this.#due.spill(pages);
  }

  /** The number of the first block from `block` on that has packed jobs; Infinity if there is none. */
  nextBlock(block: number): number {
    return this.#blocks.ceiling(block);
  }

  bytesOf(block: number): Uint8Array | undefined {
    return this.size === 0 ? undefined : this.#blocks.get(block)?.bytes;
  }

  has(offset: number): boolean {
    const bytes = this.bytesOf(blockOf(offset));
    return bytes !== undefined && hasPackedJob(bytes, offset);
  }

  inBlock(block: number): PackedJob[] {
    const bytes = this.size === 0 ? undefined : this.#blocks.peek(block)?.bytes;
    return bytes === undefined ? [] : new PackedBlock(block, bytes).jobs();
  }

  /** Whether a block has packed jobs, and all are new ones that are delayed beyond the Unix time `untilMs`. */
  isDormant(block: number, untilMs: number): boolean {
    const found = this.size === 0 ? undefined : this.#blocks.peek(block);
    return found?.blockedCount === 0 && !found.hasPlaced && found.firstUnpackMs > untilMs;
  }

  /** A copy of the job at `offset`, if it is packed and `hasPlace` is true for it. */
  placedAt(offset: number): Job | undefined {
    if (!this.has(offset)) return undefined;
    const packed = new PackedBlock(blockOf(offset), this.bytesOf(blockOf(offset))!);
    const row = packed.offsets.indexOf(offset);
    return packed.hasPlace(row) ? packed.job(row).job : undefined;
  }

  /** Copies of the jobs in one block that have a key, and for which `hasPlace` is true. */
  placedIn(block: number): Job[] {
    const { bytes, hasPlaced } = this.#blocks.peek(block) ?? {};
    if (!hasPlaced) return [];
    const packed = new PackedBlock(block, bytes!);
    const jobs: Job[] = [];
    for (let row = 0; row < packed.offsets.length; row += 1)
      if (packed.hasPlace(row) && packed.keyHash(row) !== 0) jobs.push(packed.job(row).job);
    return jobs;
  }

  /** Packs jobs, which must be in offset order and pass `isPackableRetry`. */
  add(jobs: readonly PackedJob[]): void {
    for (let start = 0, end = 0; start < jobs.length; start = end) {
      const block = blockOf(jobs[start]!.job.offset);
      while (end < jobs.length && blockOf(jobs[end]!.job.offset) === block) end += 1;
      const all = this.inBlock(block).concat(jobs.slice(start, end));
      this.set(block, packJobs(all.sort((one, other) => one.job.offset - other.job.offset)));
    }
  }

  /** Replaces the packed jobs of one block, or deletes them if `bytes` is undefined. The bytes are kept, not copied. */
  set(block: number, bytes: Uint8Array | undefined): void {
    const before = this.#blocks.get(block);
    const wasWaiting = !this.#due.delete(block);
    this.size -= before?.size ?? 0;
    this.blockedCount -= before?.blockedCount ?? 0;
    this.bytes -= before?.bytes.length ?? 0;
    if (bytes === undefined) this.#blocks.delete(block);
    else {
      const summary = summarize(block, bytes);
      const { size, blockedCount, firstUnpackMs } = summary;
      this.#blocks.set(block, summary);
      this.size += size;
      this.blockedCount += blockedCount;
      this.bytes += bytes.length;
      if (firstUnpackMs < Infinity && (!wasWaiting || firstUnpackMs !== before?.firstUnpackMs))
        this.#waiting.push(block, firstUnpackMs);
    }
  }

  /** Removes and returns the jobs at the offsets [start, end), or only those with the given state. */
  takeRange(start: number, end: number, state?: "delayed" | "blocked"): PackedJob[] {
    const jobs: PackedJob[] = [];
    const isTaken = (packed: PackedBlock, row: number) =>
      start <= packed.offsets[row]! &&
      packed.offsets[row]! < end &&
      (state === undefined || packed.isBlocked(row) === (state === "blocked"));
    for (const block of this.#blocks.keysFrom(blockOf(start))) {
      if (block * blockOffsets >= end) break;
      this.#take(block, isTaken, jobs);
    }
    return jobs;
  }

  /** Removes and returns the jobs in one block that wait for this record key and have this priority. */
  takeBlocked(block: number, keyHash: number, priority: number): PackedJob[] {
    const jobs: PackedJob[] = [];
    const isTaken = (packed: PackedBlock, row: number) =>
      packed.keyHash(row) === keyHash && packed.priority(row) === priority && packed.isBlocked(row);
    if (this.#blocks.peek(block)?.blockedCount) this.#take(block, isTaken, jobs);
    return jobs;
  }

  /**
   * Removes and returns up to about `limit` jobs that are due or have expired. The lowest offsets come first, so
   * that jobs keep their order even if the caller cannot take all. An empty result does not prove that none is
   * due.
   */
  takeDue(nowMs: number, limit: number): PackedJob[] {
    const jobs: PackedJob[] = [];
    if (!this.#findDue(nowMs)) return jobs;
    for (let step = 0; this.#due.size > 0 && jobs.length + rewriteCostJobs * step < limit; step += 1)
      this.#take(this.#due.ceiling(0), (packed, row) => packed.unpackMs(row) <= nowMs, jobs);
    return jobs;
  }

  /**
   * Removes up to about `limit` due jobs that `accepts` selects, from `firstBlock` on.
   * @returns the jobs in ascending order, and the block at which to continue, or undefined after the last.
   */
  takeDueFrom(
    firstBlock: number,
    nowMs: number,
    limit: number,
    accepts: (keyHash: number, offset: number) => boolean,
  ): { jobs: PackedJob[]; nextBlock: number | undefined } {
    const jobs: PackedJob[] = [];
    if (!this.#findDue(nowMs)) return { jobs, nextBlock: firstBlock };
    const isTaken = (packed: PackedBlock, row: number) =>
      packed.unpackMs(row) <= nowMs && accepts(packed.keyHash(row), packed.offsets[row]!);
    let block = this.#due.ceiling(firstBlock);
    for (let step = 0; block < Infinity && jobs.length + rewriteCostJobs * step < limit; step += 1) {
      this.#take(block, isTaken, jobs);
      block = this.#due.ceiling(block + 1);
    }
    return { jobs, nextBlock: block < Infinity ? block : undefined };
  }

  /**
   * Makes the retries in one block due `byMs` earlier.
   * @returns the number of jobs that it has encoded again.
   */
  hastenRetries(block: number, byMs: number): number {
    if (!this.#blocks.peek(block)?.hasPlaced) return 0;
    const jobs = this.inBlock(block);
    for (const { job } of jobs) if (job.deliveryCount > 0) job.dueMs = Math.max(0, job.dueMs - Math.floor(byMs));
    this.set(block, packJobs(jobs));
    return jobs.length;
  }

  /** Frees a bounded number of obsolete entries in the heap that orders blocks of jobs by due time. */
  trim(): void {
    this.#waiting.trim(this.#blocks.size);
  }

  /** Adds a bounded number of blocks to `#due`, and returns whether it then has all blocks with a due job. */
  #findDue(nowMs: number): boolean {
    const stepsMax = this.#blocks.spilledSize > 0 ? stepBlocks / 8 : stepBlocks;
    for (let step = 0; this.#waiting.firstRank <= nowMs; step += 1) {
      if (step === stepsMax) return false;
      const block = this.#waiting.pop()!;
      if ((this.#blocks.peek(block)?.firstUnpackMs ?? Number.POSITIVE_INFINITY) <= nowMs) this.#due.set(block, true);
    }
    return true;
  }

  #take(block: number, isTaken: (packed: PackedBlock, row: number) => boolean, into: PackedJob[]): void {
    const { bytes, size } = this.#blocks.get(block)!;
    const packed = new PackedBlock(block, bytes);
    const rows: number[] = [];
    for (let row = 0; row < size; row += 1) if (isTaken(packed, row)) rows.push(row);
    for (const row of rows) into.push(packed.job(row));
    if (rows.length === size) this.set(block, undefined);
    else this.set(block, rows.length === 0 ? bytes : packed.without(rows));
  }
}

function summarize(block: number, bytes: Uint8Array): Block {
  const { offsets, blockedCount, firstUnpackMs, hasPlaced } = new PackedBlock(block, bytes);
  return { bytes, size: offsets.length, blockedCount, firstUnpackMs, hasPlaced };
}

// Concurrency and rate per key. A job whose key is paused or at a limit is set aside when it reaches the
// front of the queue. Each event that may free one slot of a key brings back one of its jobs.

import { addCount } from "@varve/model";
import { bytesOfNumbers, numbersIn } from "../spill/codecs.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillHeap } from "../spill/spill-heap.ts";
import { SpillMap } from "../spill/spill-map.ts";
import type { Job } from "./job-rows.ts";
import type { RuleIndex } from "./job-rules.ts";
import type { JobTable } from "./job-table.ts";
import type { KeyPauses } from "./key-pauses.ts";
import type { KeyWindow } from "./key-window.ts";

/** The limits per key: jobs running at once, and deliveries per rate interval. Infinity means no limit. */
export interface KeyBounds {
  readonly concurrency: number;
  readonly deliveries: number;
}

/**
 * Enforces pauses, concurrency limits and rate limits per record key. While a key is paused or at a
 * limit, its jobs are blocked. Nothing polls blocked jobs, so every event that may let a key run again
 * must call `wake`, or the key stalls.
 */
export class KeyLimits {
  readonly bounds: KeyBounds;
  /** The number of keys whose blocked jobs are kept in a heap in memory, for the estimate of memory. */
  heapCount = 0;
  /** The number of entries that those heaps have in memory. */
  heapEntries = 0;
  readonly #jobs: JobTable;
  readonly #rules: RuleIndex;
  readonly #window: KeyWindow;
  readonly #pauses: KeyPauses;
  readonly #unblock: (job: Job) => void;
  /**
   * By key hash, how many jobs may be running: locked jobs, and cancelled or purged jobs that still have
   * a lock.
   */
  readonly #running = new Map<number, number>();
  /**
   * By key hash, the offset of the key's only blocked job, or a heap of several. Entries may be stale or
   * repeated.
   */
  readonly #lines = new SpillMap<number | SpillHeap>({
    chunkBytes: 16,
    encode: (line, pages) => {
      this.#count(line, -1);
      const numbers = typeof line === "number" ? [line] : line.encode(pages);
      this.#count(line, 1);
      return numbers && bytesOfNumbers(numbers);
    },
    decode: (bytes, _, pages) =>
      bytes.length === 8 ? numbersIn(bytes)[0]! : SpillHeap.decode(numbersIn(bytes), pages),
    moved: (line, sign) => this.#count(line, -sign),
  });
  /**
   * By a locked job's offset, the sequence number under which its delivery counts against its key's rate
   * limit. The number is needed to undo that count if the job is handed back without having run.
   */
  readonly #deliveries = new Map<number, number>();

  /**
   * Creates the enforcer of pauses, concurrency limits and rate limits per record key.
   * @param unblock makes a blocked job ready.
   */
  constructor(
    bounds: KeyBounds,
    jobs: JobTable,
    rules: RuleIndex,
    window: KeyWindow,
    pauses: KeyPauses,
    unblock: (job: Job) => void,
  ) {
    this.bounds = bounds;
    this.#jobs = jobs;
    this.#rules = rules;
    this.#window = window;
    this.#pauses = pauses;
    this.#unblock = unblock;
  }

  get hasWaiting(): boolean {
    return this.#lines.size > 0;
  }

  /** The total size of the maps about locked jobs, for the estimate of memory. */
  get mapEntries(): number {
    return this.#running.size + this.#deliveries.size;
  }

  /** The number of lines that are in memory. */
  get residentLines(): number {
    return this.#lines.resident.size;
  }

  /** Moves a bounded number of lines to disk, and returns their number. */
  spill(pages: ScratchPages): number {
    return this.#lines.spill(pages);
  }

  /** About how many jobs wait for the key's pause or limits. */
  lineLength(keyHash: number): number {
    const line = this.#lines.get(keyHash);
    return typeof line === "number" ? 1 : (line?.size ?? 0);
  }

  hasCapacity(keyHash: number): boolean {
    if (this.#pauses.has(keyHash)) return false;
    const { concurrency, deliveries } = this.bounds;
    return (this.#running.get(keyHash) ?? 0) < concurrency && this.#window.countOf(keyHash) < deliveries;
  }

  /**
   * Whether the job may run now, given its key's pause, concurrency limit and rate limit. If not, the
   * job joins the key's waiting list, and the caller must mark it as blocked.
   */
  admit(job: Job): boolean {
    if (this.hasCapacity(job.keyHash)) return true;
    let line = this.#lines.get(job.keyHash);
    this.#count(line, -1);
    if (typeof line === "number") line = this.#heapOf(line);
    line?.push(job.offset, this.#rules.rankOf(job));
    this.#count(line, 1);
    this.#lines.set(job.keyHash, line ?? job.offset);
    return false;
  }

  /** Counts the job against its key's concurrency limit, until `stopped`. */
  started({ keyHash }: Job): void {
    if (keyHash !== 0) addCount(this.#running, keyHash, 1);
  }

  /** Counts a delivery of the job against its key's rate limit. */
  delivered({ keyHash, offset }: Job, nowMs: number): void {
    if (keyHash !== 0 && this.bounds.deliveries < Number.POSITIVE_INFINITY)
      this.#deliveries.set(offset, this.#window.add(keyHash, nowMs));
  }

  /**
   * Stops counting a job's delivery against its key's rate limit, because the job was handed back without
   * having run. Call before `stopped`.
   */
  refund({ offset }: Job): void {
    const entry = this.#deliveries.get(offset);
    if (entry !== undefined) this.#window.refund(entry);
  }

  stopped({ keyHash, offset }: Job): void {
    if (keyHash === 0) return;
    addCount(this.#running, keyHash, -1);
    this.#deliveries.delete(offset);
  }

  /**
   * Makes the first waiting job of a record key ready, unless the key is paused or at its concurrency or
   * rate limit. Call when the key may be able to run another job, or when a job that this method made
   * ready will not run after all.
   */
  wake(keyHash: number): void {
    const line = this.#lines.get(keyHash);
    if (line === undefined || !this.hasCapacity(keyHash)) return;
    this.#count(line, -1);
    let job = typeof line === "number" ? this.#jobs.get(line) : undefined;
    while (typeof line === "object" && line.size > 0 && job?.state !== "blocked") job = this.#jobs.get(line.pop()!);
    if (typeof line === "number" || line.size === 0) this.#lines.delete(keyHash);
    else this.#count(line, 1);
    if (job?.state === "blocked") this.#unblock(job);
  }

  /** Adds a line to the counts of what is in memory, or with a `sign` of -1 removes it. */
  #count(line: number | SpillHeap | undefined, sign: number): void {
    if (typeof line !== "object") return;
    this.heapCount += sign;
    this.heapEntries += sign * line.residentSize;
  }

  #heapOf(offset: number): SpillHeap | undefined {
    const job = this.#jobs.get(offset);
    if (job === undefined) return undefined;
    const heap = new SpillHeap();
    heap.push(offset, this.#rules.rankOf(job));
    return heap;
  }
}

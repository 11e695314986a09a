// Holds locked jobs until a handler is free, and decides how many more the worker wants.
//
// The worker prefetches what its handlers finish in `prefetchHorizonMs`. So fast jobs come in large
// batches, while slow jobs stay in the queue for other workers.

import type { Clock } from "@varve/runtime";
import { Alarm } from "../../base/retries/alarm.ts";
import { batchSizeMaxOf, canShareBatch } from "./batch-rules.ts";
import type { Lease } from "./lease.ts";

/** A worker prefetches as many jobs as its handlers finish in this time, which covers an acquire's round trip. */
const prefetchHorizonMs = 100;
/** How long a prefetched job may wait for a handler before it returns to the queue for other workers. */
const prefetchWaitMsMax = 250;
/** A worker acquires no jobs while its unstarted ones take this much memory. */
const prefetchBytesMax = 16_777_216;
/**
 * The weight of each new sample in the exponential moving average of handler run times. That average
 * decides how many jobs a worker prefetches.
 */
const sampleWeight = 1 / 8;

export interface PrefetchBufferOptions {
  readonly clock: Clock;
  /** How many loops take jobs from the buffer: the worker's concurrency, or 1 for a job iterator. */
  readonly lanes: number;
  /** The most jobs that one loop takes at a time: 1, except for a batch handler. */
  readonly batchSize: number;
  readonly prefetch: number;
  readonly giveBack: (lease: Lease) => void;
  /** Called when a handler asks for a job, so that the worker may need to acquire more. */
  readonly onDemand: () => void;
}

/**
 * Holds a worker's locked jobs until a handler is free, and computes how many more to acquire.
 *
 * While it is open, either jobs wait for handlers or handlers wait for jobs, never both. No other worker
 * can run a buffered job, so jobs return to the queue when they wait too long, exceed `prefetch`, or the
 * buffer closes.
 */
export class PrefetchBuffer {
  readonly #options: PrefetchBufferOptions;
  readonly #alarm: Alarm;
  /**
   * A callback for each handler that is waiting for a job. Calling one makes that handler take its jobs from the
   * buffer.
   */
  readonly #takers: (() => void)[] = [];
  /** The older part of the buffered jobs, in reverse order, so that `pop` yields the oldest. */
  #front: Lease[] = [];
  /** The newer part of the buffered jobs, in order of arrival. It becomes `#front` when that is empty. */
  #back: Lease[] = [];
  #bytes = 0;
  #meanMs: number | undefined;
  /**
   * How many jobs the next handler call is expected to take, which decides how many to acquire.
   * Normally `batchSize`, but less while the worker runs retried jobs, which go in smaller batches.
   */
  #nextBatchSize: number;
  #isClosed = false;

  constructor(options: PrefetchBufferOptions) {
    this.#options = options;
    this.#nextBatchSize = options.batchSize;
    this.#alarm = new Alarm(options.clock, () => this.#giveBackOverdue());
  }

  /** The target number of prefetched jobs, from the handlers' measured speed. 0 until a job has been measured. */
  get ahead(): number {
    const { lanes, prefetch } = this.#options;
    const batchSize = this.#nextBatchSize;
    if (this.#meanMs === undefined) return 0;
    // Prefetching part of a batch would make the next batch small, despite a backlog.
    return Math.floor(Math.min(prefetch / batchSize, (lanes * prefetchHorizonMs) / this.#meanMs)) * batchSize;
  }

  /** How many jobs to acquire now. */
  get wanted(): number {
    return this.#bytes >= prefetchBytesMax ? 0 : this.#takers.length * this.#nextBatchSize + this.ahead - this.#size;
  }

  /** Adds the time that a handler spent on one job or batch to the moving average that sizes the prefetch. */
  measure(durationMs: number): void {
    const meanMs = this.#meanMs ?? durationMs;
    this.#meanMs = meanMs + (durationMs - meanMs) * sampleWeight;
  }

  /** Hands the jobs of one response to the waiting handlers, and keeps up to `prefetch` for later. */
  push(leases: readonly Lease[]): void {
    const { prefetch, giveBack } = this.#options;
    for (const lease of leases) {
      this.#back.push(lease);
      this.#bytes += lease.grant.jobBytes;
    }
    while (this.#size > 0 && this.#takers.length > 0) this.#takers.pop()!();
    const surplus = this.#size - (this.#isClosed ? 0 : prefetch);
    if (surplus > 0) {
      // If a handler was waiting, all of the response has moved to `#front`.
      for (const lease of this.#back.length > 0 ? this.#back.splice(-surplus) : this.#front.splice(0, surplus)) {
        this.#bytes -= lease.grant.jobBytes;
        giveBack(lease);
      }
    }
    if (this.#size > 0) this.#alarm.at(this.#oldestDueMs);
  }

  /** The next job, or undefined once the buffer is closed. */
  take(): Lease | undefined | Promise<Lease | undefined> {
    if (this.#isClosed) return undefined;
    this.#options.onDemand();
    return this.#shift() ?? new Promise((resolve) => this.#takers.push(() => resolve(this.#shift())));
  }

  /**
   * Takes the oldest job and the next ones that may share a batch with it, up to `batchSize`. It waits
   * only for the first job, and resolves with none once the buffer is closed.
   * @param isByName whether all jobs of a batch must have the same name.
   */
  takeBatch(isByName: boolean): Promise<Lease[]> {
    this.#options.onDemand();
    return new Promise((resolve) => {
      const take = () => resolve(this.#shiftBatch(isByName));
      if (this.#isClosed || this.#size > 0) take();
      else this.#takers.push(take);
    });
  }

  /**
   * Returns all buffered jobs to their queue, as well as any that arrive later, and ends the waiting
   * `take` calls.
   */
  close(): void {
    this.#isClosed = true;
    this.#alarm.cancel();
    while (this.#size > 0) this.#options.giveBack(this.#shift()!);
    for (const taker of this.#takers.splice(0)) taker();
  }

  get #size(): number {
    return this.#front.length + this.#back.length;
  }

  /** When the oldest buffered job has waited too long, on the monotonic clock. The buffer must not be empty. */
  get #oldestDueMs(): number {
    return (this.#front.at(-1) ?? this.#back[0]!).grant.receivedAtMs + prefetchWaitMsMax;
  }

  #shiftBatch(isByName: boolean): Lease[] {
    const { batchSize } = this.#options;
    const first = this.#shift();
    if (first === undefined) return [];
    const sizeMax = batchSizeMaxOf(first, batchSize);
    const batch = [first];
    const skipped: Lease[] = [];
    while (batch.length < sizeMax && this.#size > 0) {
      const lease = this.#shift()!;
      (canShareBatch(first, lease, isByName) ? batch : skipped).push(lease);
    }
    this.#nextBatchSize = batch.length === sizeMax ? sizeMax : batchSize;
    for (const lease of skipped.reverse()) {
      this.#front.push(lease);
      this.#bytes += lease.grant.jobBytes;
    }
    return batch;
  }

  #shift(): Lease | undefined {
    if (this.#front.length === 0) [this.#front, this.#back] = [this.#back.reverse(), this.#front];
    const lease = this.#front.pop();
    this.#bytes -= lease?.grant.jobBytes ?? 0;
    return lease;
  }

  #giveBackOverdue(): void {
    const { clock, lanes, giveBack } = this.#options;
    const nowMs = clock.monotonicMs();
    while (this.#size > 0) {
      const dueMs = this.#oldestDueMs;
      if (nowMs < dueMs) return this.#alarm.at(dueMs);
      giveBack(this.#shift()!);
      // The running jobs are slower than measured. Without this, the worker would lock the jobs again.
      if (this.#meanMs !== undefined) this.#meanMs = Math.max(this.#meanMs, lanes * prefetchWaitMsMax);
    }
  }
}

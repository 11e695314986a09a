// Holds locked jobs until a handler is free, and decides how many more the worker wants.
//
// The worker prefetches what its handlers finish in `prefetchHorizonMs`. So fast jobs come in large
// batches, while slow jobs stay in the queue for other workers.

import type { Clock } from "@varve/runtime";
import { Alarm } from "../../base/retries/alarm.ts";
import type { Lease } from "./lease.ts";

/** A worker prefetches as many jobs as its handlers finish in this time, which covers an acquire's round trip. */
const prefetchHorizonMs = 100;
/** How long a prefetched job may wait for a handler before it returns to the queue for other workers. */
const prefetchWaitMsMax = 250;
/** A worker acquires no jobs while its unstarted ones take this much memory. */
const prefetchBytesMax = 16_777_216;
/** The weight of one job in the moving average of durations. */
const sampleWeight = 1 / 8;

export interface PrefetchBufferOptions {
  readonly clock: Clock;
  /** How many loops take jobs from the buffer: the worker's concurrency, or 1 for a job iterator. */
  readonly lanes: number;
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
  readonly #takers: ((lease: Lease | undefined) => void)[] = [];
  /** The older part of the buffered jobs, in reverse order, so that `pop` yields the oldest. */
  #front: Lease[] = [];
  /** The newer part of the buffered jobs, in order of arrival. It becomes `#front` when that is empty. */
  #back: Lease[] = [];
  #bytes = 0;
  #meanMs: number | undefined;
  #isClosed = false;

  constructor(options: PrefetchBufferOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, () => this.#giveBackOverdue());
  }

  /** The target number of prefetched jobs, from the handlers' measured speed. 0 until a job has been measured. */
  get ahead(): number {
    const { lanes, prefetch } = this.#options;
    return this.#meanMs === undefined ? 0 : Math.min(prefetch, Math.floor((lanes * prefetchHorizonMs) / this.#meanMs));
  }

  /** How many jobs to acquire now. */
  get wanted(): number {
    return this.#bytes >= prefetchBytesMax ? 0 : this.#takers.length + this.ahead - this.#size;
  }

  /** Adds the time that a handler spent on one job to the moving average that sizes the prefetch. */
  measure(durationMs: number): void {
    const meanMs = this.#meanMs ?? durationMs;
    this.#meanMs = meanMs + (durationMs - meanMs) * sampleWeight;
  }

  push(lease: Lease): void {
    const taker = this.#takers.pop();
    if (taker !== undefined) return taker(lease);
    if (this.#isClosed || this.#size >= this.#options.prefetch) return this.#options.giveBack(lease);
    this.#back.push(lease);
    this.#bytes += lease.grant.jobBytes;
    this.#alarm.at(lease.grant.receivedAtMs + prefetchWaitMsMax);
  }

  /** The next job, or undefined once the buffer is closed. */
  take(): Lease | undefined | Promise<Lease | undefined> {
    if (this.#isClosed) return undefined;
    this.#options.onDemand();
    return this.#shift() ?? new Promise((resolve) => this.#takers.push(resolve));
  }

  /**
   * Returns all buffered jobs to their queue, as well as any that arrive later, and ends the waiting
   * `take` calls.
   */
  close(): void {
    this.#isClosed = true;
    this.#alarm.cancel();
    while (this.#size > 0) this.#options.giveBack(this.#shift()!);
    for (const taker of this.#takers.splice(0)) taker(undefined);
  }

  get #size(): number {
    return this.#front.length + this.#back.length;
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
      const dueMs = (this.#front.at(-1) ?? this.#back[0]!).grant.receivedAtMs + prefetchWaitMsMax;
      if (nowMs < dueMs) return this.#alarm.at(dueMs);
      giveBack(this.#shift()!);
      // The running jobs are slower than measured. Without this, the worker would lock the jobs again.
      if (this.#meanMs !== undefined) this.#meanMs = Math.max(this.#meanMs, lanes * prefetchWaitMsMax);
    }
  }
}

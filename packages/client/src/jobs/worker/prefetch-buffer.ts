// Holds locked jobs until a handler is free, and decides how many more the worker wants.
//
// The worker prefetches what its handlers finish in `prefetchHorizonMs`. So fast jobs come in large
// batches, while slow jobs stay in the queue for other workers.

import type { Clock } from "@varve/runtime";
import { Alarm } from "../../base/retries/alarm.ts";
import type { Lease } from "./lease.ts";

/** Long enough to cover an acquire's round trip. */
const prefetchHorizonMs = 100;
/** A job that no handler has started by then returns to the queue. */
const prefetchWaitMsMax = 250;
/** A worker acquires no jobs while its unstarted ones take this much memory. */
const prefetchBytesMax = 16_777_216;
/** The weight of one job in the moving average of durations. */
const sampleWeight = 1 / 8;

export interface PrefetchBufferOptions {
  readonly clock: Clock;
  /** How many callers of `take` there are. */
  readonly lanes: number;
  readonly prefetch: number;
  readonly giveBack: (lease: Lease) => void;
  /** `wanted` may have grown. */
  readonly onDemand: () => void;
}

export class PrefetchBuffer {
  readonly #options: PrefetchBufferOptions;
  readonly #alarm: Alarm;
  readonly #takers: ((lease: Lease | undefined) => void)[] = [];
  /** The older leases, newest first, and the newer ones, oldest first. */
  #front: Lease[] = [];
  #back: Lease[] = [];
  #bytes = 0;
  #meanMs: number | undefined;
  #isClosed = false;

  constructor(options: PrefetchBufferOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, () => this.#giveBackOverdue());
  }

  /** How many jobs should wait for a handler. */
  get ahead(): number {
    const { lanes, prefetch } = this.#options;
    return this.#meanMs === undefined ? 0 : Math.min(prefetch, Math.floor((lanes * prefetchHorizonMs) / this.#meanMs));
  }

  /** How many jobs to acquire now. */
  get wanted(): number {
    return this.#bytes >= prefetchBytesMax ? 0 : this.#takers.length + this.ahead - this.#size;
  }

  /** Records how long a job kept its lane busy. */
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

  /** Gives back all jobs, including those that arrive later. */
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

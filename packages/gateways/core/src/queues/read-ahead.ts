// Jobs that a node has locked beyond its consumers' credit.
//
// Each acquire waits for a durable write, so without them a consumer gets one window of jobs per round trip.
// A node reads ahead only while its consumers keep accepting jobs quickly, and returns what they leave.
// For slower consumers it takes only a backlog, which no other node is waiting for.
//
// The queues of one connection share its socket, so their credit may vanish while they take jobs. Those jobs wait for the
// socket. If they went back, all N queues would take them again for each socketful, and a broadcast would cost N².

import { invariant } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import type { ReceivedJob } from "./held-job.ts";
import type { HeldJobs } from "./held-jobs.ts";
import {
  backlogReadAheadRateMin,
  jobsPerTakeMax,
  readAheadBytesMax,
  readAheadJobsMax,
  readAheadMsMax,
  readAheadRateMin,
  socketWaitBytesMax,
  socketWaitMsMax,
} from "./limits.ts";

/**
 * The period over which the consumers' speed is measured. A node prefetches as many jobs as they accepted in
 * the slower of the last two periods.
 */
const periodMs = readAheadMsMax / 2;
/** The estimated memory of a job besides its value: its objects and headers. */
const jobOverheadBytes = 1_024;

/**
 * When a node prefetches jobs: never ("off"), for consumers that reach `readAheadRateMin` ("fast"), or also
 * during a backlog for consumers that reach `backlogReadAheadRateMin` ("backlog").
 */
export type ReadAheadMode = "off" | "fast" | "backlog";

export interface ReadAheadOptions {
  readonly node: { readonly ports: { readonly clock: Clock }; undeliveredBytes: number };
  readonly held: HeldJobs;
  readonly mode: ReadAheadMode;
  /** How many jobs all consumers together could receive if their sockets were not full. */
  blockedCredit(): number;
}

interface BufferedResponse {
  readonly jobs: readonly ReceivedJob[];
  readonly bytes: number;
  /** When the jobs arrived at this node, in monotonic milliseconds. */
  readonly receivedMs: number;
}

/**
 * A first-in, first-out buffer of jobs that are locked and not yet delivered: prefetched jobs, and jobs
 * that wait for a full socket to drain. No other node can get them, so all are requeued when the oldest
 * has waited too long.
 */
export class ReadAhead {
  /**
   * The number of jobs in this buffer, which are locked and not yet delivered. Invariant: 0 exactly
   * when the buffer is empty. An uncounted job would never be delivered or requeued.
   */
  size = 0;
  /**
   * The most jobs to acquire in one request for consumers that are ready for them. It shrinks when
   * acquired jobs had to go back to the queue because a consumer's socket stayed full.
   */
  takeMax: number = jobsPerTakeMax;
  readonly #options: ReadAheadOptions;
  readonly #clock: Clock;
  readonly #held: HeldJobs;
  readonly #mode: ReadAheadMode;
  #responses: BufferedResponse[] = [];
  /** The index of the next job to deliver, within the oldest buffered response. */
  #next = 0;
  #timer: Timer | undefined;
  #period = { startMs: 0, acceptedBefore: 0, lastCount: 0 };
  /** How many jobs to keep buffered, from the consumers' measured speed. 0 turns prefetching off. */
  #target = 0;
  /** Whether the last response had as many jobs as were requested, which suggests that more are ready. */
  #hasBacklog = false;

  constructor(options: ReadAheadOptions) {
    this.#options = options;
    this.#clock = options.node.ports.clock;
    this.#held = options.held;
    this.#mode = options.mode;
    this.#restart();
  }

  /** The next job to deliver. Reading it discards leading jobs whose locks the node has lost. */
  get first(): ReceivedJob | undefined {
    while (this.size > 0 && !this.#responses[0]!.jobs[this.#next]!.location.isHeld) this.shift();
    return this.#responses[0]?.jobs[this.#next];
  }

  get isActive(): boolean {
    return this.size + this.#target > 0;
  }

  /** Whether the consumers are fast enough that a prefetch request may wait at the leader for new jobs. */
  get mayWait(): boolean {
    return this.#target * 1_000 >= readAheadRateMin * periodMs;
  }

  /**
   * How many jobs to prefetch beyond what the consumers can take now. To avoid small requests, 0 until a quarter
   * of the buffer is free.
   */
  wanted(): number {
    if (this.#mode === "off") return 0;
    const { startMs, acceptedBefore, lastCount } = this.#period;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - startMs >= periodMs) {
      const { accepted } = this.#held;
      const count = Math.floor(((accepted - acceptedBefore) * periodMs) / (nowMs - startMs));
      const sustained = Math.min(count, lastCount, readAheadJobsMax);
      const rateMin = this.#mode === "fast" ? readAheadRateMin : backlogReadAheadRateMin;
      this.#target = sustained * 1_000 >= rateMin * periodMs ? sustained : 0;
      this.#period = { startMs: nowMs, acceptedBefore: accepted, lastCount: count };
    }
    if (!this.#hasBacklog && !this.mayWait) return 0;
    const bytes = this.#responses.reduce((sum, response) => sum + response.bytes, 0);
    return bytes < readAheadBytesMax && this.size < 0.75 * this.#target ? this.#target - this.size : 0;
  }

  /**
   * Buffers the jobs of a response.
   * @param isFull whether the response has as many jobs as were requested.
   */
  add(jobs: readonly ReceivedJob[], isFull: boolean): void {
    this.#hasBacklog = isFull;
    if (jobs.length === 0) return;
    const bytes = jobs.reduce((sum, { record }) => sum + (record.value?.length ?? 0), 0);
    invariant((this.size === 0) === (this.#responses.length === 0), "the size counts the buffered jobs");
    this.#responses.push({ jobs, bytes, receivedMs: this.#clock.monotonicMs() });
    this.size += jobs.length;
    this.#options.node.undeliveredBytes += memoryOf(this.#responses.at(-1)!);
  }

  /** Removes the oldest job from the buffer, which must not be empty. */
  shift(): void {
    this.size -= 1;
    this.#next += 1;
    if (this.#next < this.#responses[0]!.jobs.length) return;
    this.#options.node.undeliveredBytes -= memoryOf(this.#responses.shift()!);
    this.takeMax = Math.min(2 * this.takeMax, jobsPerTakeMax);
    this.#next = 0;
  }

  /**
   * Call when the consumers can take no more jobs. Keeps the remaining buffered jobs for a limited time,
   * and then returns them to the queue so that other nodes can get them.
   */
  keepRest(): void {
    if (this.size === 0) return;
    const { size } = this;
    const blocked = this.#mode === "backlog" ? this.#options.blockedCredit() : 0;
    const awaitsSocket = blocked >= size && this.#options.node.undeliveredBytes <= socketWaitBytesMax;
    const keepMs = awaitsSocket ? socketWaitMsMax : this.#target > 0 ? readAheadMsMax : 0;
    const leftMs = this.#responses[0]!.receivedMs + keepMs - this.#clock.monotonicMs();
    if (leftMs <= 0) {
      this.giveBack();
      if (blocked > 0) this.takeMax = Math.min(Math.ceil(size / 4), jobsPerTakeMax);
      return;
    }
    this.#timer ??= this.#clock.setTimer(Math.ceil(Math.min(leftMs, readAheadMsMax)), () => {
      this.#timer = undefined;
      this.keepRest();
    });
  }

  /** Returns all buffered jobs to the queue, and stops prefetching until the consumers have proved fast again. */
  giveBack(): void {
    if (this.size === 0) return;
    for (; this.first !== undefined; this.shift()) this.#held.settle(this.first.location, "return");
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#restart();
  }

  #restart(): void {
    this.#target = 0;
    this.#period = { startMs: this.#clock.monotonicMs(), acceptedBefore: this.#held.accepted, lastCount: 0 };
  }
}

function memoryOf({ jobs, bytes }: BufferedResponse): number {
  return bytes + jobs.length * jobOverheadBytes;
}

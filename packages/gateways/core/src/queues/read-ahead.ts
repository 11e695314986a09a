// Jobs that a node has locked beyond its consumers' credit.
//
// Each take waits for a durable write, so without them a consumer gets one window of jobs per round trip.
// A node reads ahead only while its consumers keep accepting jobs quickly, and returns what they leave.
// For slower consumers it takes only a backlog, which no other node is waiting for.
//
// The queues of one connection share its socket, so their credit may vanish while they take jobs. Those jobs wait for the
// socket. If they went back, all N queues would take them again for each socketful, and a broadcast would cost N².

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

/** It reads as many jobs as were accepted in the slower of the last two periods. */
const periodMs = readAheadMsMax / 2;
/** The objects and headers of a job. */
const jobOverheadBytes = 1_024;

/** For which consumers: none, those at `readAheadRateMin`, or also those at `backlogReadAheadRateMin`. */
export type ReadAheadMode = "off" | "fast" | "backlog";

export interface ReadAheadOptions {
  readonly node: { readonly ports: { readonly clock: Clock }; undeliveredBytes: number };
  readonly held: HeldJobs;
  readonly mode: ReadAheadMode;
  /** The sum of the consumers' `blockedCredit`. */
  blockedCredit(): number;
}

interface Take {
  readonly jobs: readonly ReceivedJob[];
  readonly bytes: number;
  /** Monotonic. */
  readonly takenMs: number;
}

export class ReadAhead {
  size = 0;
  /** The most credit to take jobs for. It shrinks when jobs cannot wait for a socket. */
  takeMax: number = jobsPerTakeMax;
  readonly #options: ReadAheadOptions;
  readonly #clock: Clock;
  readonly #held: HeldJobs;
  readonly #mode: ReadAheadMode;
  #takes: Take[] = [];
  /** In the first take. */
  #next = 0;
  #timer: Timer | undefined;
  #period = { startMs: 0, acceptedBefore: 0, lastCount: 0 };
  #target = 0;
  /** Whether the last take got all that it asked for. */
  #hasBacklog = false;

  constructor(options: ReadAheadOptions) {
    this.#options = options;
    this.#clock = options.node.ports.clock;
    this.#held = options.held;
    this.#mode = options.mode;
    this.#restart();
  }

  /** Passes over the jobs that the node has lost meanwhile. */
  get first(): ReceivedJob | undefined {
    while (this.size > 0 && !this.#takes[0]!.jobs[this.#next]!.location.isHeld) this.shift();
    return this.#takes[0]?.jobs[this.#next];
  }

  get isActive(): boolean {
    return this.size + this.#target > 0;
  }

  /** Whether a take with the jobs of `wanted` may wait for new ones. */
  get mayWait(): boolean {
    return this.#target * 1_000 >= readAheadRateMin * periodMs;
  }

  /** How many jobs to take beyond the credit. It waits until that is worth a request. */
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
    const bytes = this.#takes.reduce((sum, take) => sum + take.bytes, 0);
    return bytes < readAheadBytesMax && this.size < 0.75 * this.#target ? this.#target - this.size : 0;
  }

  /** @param isFull the take got all that it asked for. */
  add(jobs: readonly ReceivedJob[], isFull: boolean): void {
    this.#hasBacklog = isFull;
    if (jobs.length === 0) return;
    const bytes = jobs.reduce((sum, { record }) => sum + (record.value?.length ?? 0), 0);
    this.#takes.push({ jobs, bytes, takenMs: this.#clock.monotonicMs() });
    this.size += jobs.length;
    this.#options.node.undeliveredBytes += memoryOf(this.#takes.at(-1)!);
  }

  /** Removes `first`. */
  shift(): void {
    this.size -= 1;
    this.#next += 1;
    if (this.#next < this.#takes[0]!.jobs.length) return;
    this.#options.node.undeliveredBytes -= memoryOf(this.#takes.shift()!);
    this.takeMax = Math.min(2 * this.takeMax, jobsPerTakeMax);
    this.#next = 0;
  }

  /** Call once the credit is used up. Keeps the other jobs for a moment, or returns them. */
  keepRest(): void {
    if (this.size === 0) return;
    const { size } = this;
    const blocked = this.#mode === "backlog" ? this.#options.blockedCredit() : 0;
    const awaitsSocket = blocked >= size && this.#options.node.undeliveredBytes <= socketWaitBytesMax;
    const keepMs = awaitsSocket ? socketWaitMsMax : this.#target > 0 ? readAheadMsMax : 0;
    const leftMs = this.#takes[0]!.takenMs + keepMs - this.#clock.monotonicMs();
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

  /** Returns the jobs, and reads no more until the consumers have proved fast again. */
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

function memoryOf({ jobs, bytes }: Take): number {
  return bytes + jobs.length * jobOverheadBytes;
}

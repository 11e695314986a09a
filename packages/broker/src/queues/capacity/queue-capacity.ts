// Decides how many more jobs one loaded queue partition may take, and says so when it is nearly full.

import type { QueueProblem } from "@varve/api";
import { type JobQueue, memoryFillOf, queueFills, queueLimits } from "@varve/coordinators";
import { commandAdvice } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { Clock, MemoryGate } from "@varve/runtime";

/** The members of `QueuePlace` that say which queue partition this is, and whether it is still loaded. */
interface Place {
  readonly groupId: string;
  readonly partition: Partition;
  readonly signal: AbortSignal;
}

/** Which new jobs a queue partition rejects. */
export type RejectedJobs = "none" | "delayed" | "all";

/** A queue that reads no more records is stalled if none of its jobs falls due for this long. */
const stallMs = 60_000;
/** The most due jobs that are unpacked at a time while the node is short of memory. */
const dueJobsMaxWhenFull = 65_536;

/**
 * Three limits apply to the jobs that wait in a partition: their number, their coordinator's space and
 * their leader's memory. The fullest decides, in the stages of `queueFills`. Delayed jobs are rejected well
 * before reading stops, so that the jobs that were accepted can still be read, and due jobs still run.
 */
export class QueueCapacity {
  readonly place: Place;
  readonly jobs: JobQueue;
  /** How full the coordinator was for this queue at the last state write. */
  coordinatorFill = 0;
  readonly #clock: Clock;
  readonly #gate: MemoryGate;
  readonly #isThrottled: () => boolean;
  #memoryFill = 0;

  /** @param isThrottled whether the coordinator has recently rejected a write for lack of space. */
  constructor(place: Place, jobs: JobQueue, clock: Clock, gate: MemoryGate, isThrottled: () => boolean) {
    this.place = place;
    this.jobs = jobs;
    this.#clock = clock;
    this.#gate = gate;
    this.#isThrottled = isThrottled;
  }

  get fill(): number {
    const { waiting, blocks } = this.jobs.counts;
    if (blocks < queueLimits.guaranteedBlocks / 2) return waiting / queueLimits.trackedJobsMax;
    const throttledFill = this.#isThrottled() ? queueFills.stopsReading : 0;
    return Math.max(waiting / queueLimits.trackedJobsMax, this.coordinatorFill, this.#memoryFill, throttledFill);
  }

  /** Whether the queue may turn more records into jobs. */
  get canRead(): boolean {
    return this.jobs.counts.indexed < queueLimits.trackedJobsMax * queueFills.stopsReading && !this.#isExhausted;
  }

  /**
   * A queue that waits for its workers will reach a new job, and their outage must not become the producers'.
   * Only a queue that is full of far-off jobs rejects jobs that are due.
   */
  get rejected(): RejectedJobs {
    if (this.fill < queueFills.rejectsDelayed) return "none";
    const { jobs } = this;
    const now = { wallMs: this.#clock.wallMs(), monotonicMs: this.#clock.monotonicMs() };
    if (this.canRead || jobs.hasCandidates(now)) return "delayed";
    const awaitsWorkers = jobs.counts.locked > 0 || jobs.hasBlocked || jobs.idleMs(now) < stallMs;
    return awaitsWorkers ? "delayed" : "all";
  }

  get problem(): QueueProblem | undefined {
    const { fill, rejected } = this;
    if (fill < queueFills.warns) return undefined;
    const { groupId, partition } = this.place;
    const effect = {
      none: "is nearly full, and will soon reject delayed jobs",
      delayed: `is full, and rejects delayed jobs${this.canRead ? "" : "; it reads later jobs only as earlier ones finish"}`,
      all: "is full, so it reads no more jobs and rejects new ones",
    }[rejected];
    return {
      kind: rejected === "none" ? "nearly-full" : "full",
      what: `queue ${groupId} in ${partition.topicName}-${partition.id.partition} ${effect}: ${this.#causeOf(fill)}`,
      next: `let workers finish its jobs, cancel some, or drop them with ${commandAdvice("queue purge", groupId)}`,
    };
  }

  /** Samples the node's memory. @param bytes the memory that the queue takes. */
  update(bytes: number): void {
    const { counts, packing } = this.jobs;
    this.#memoryFill = counts.blocks < queueLimits.guaranteedBlocks / 2 ? 0 : memoryFillOf(this.#gate, bytes);
    const isFull = Math.max(this.#memoryFill, this.coordinatorFill) >= queueFills.rejectsDelayed;
    packing.dueJobsMax = isFull ? dueJobsMaxWhenFull : queueLimits.trackedJobsMax * queueFills.stopsReading;
  }

  get #isExhausted(): boolean {
    // A new job could overtake the due jobs that are still packed.
    return this.fill >= queueFills.stopsReading || this.jobs.packing.heldFromMs <= this.#clock.wallMs();
  }

  #causeOf(fill: number): string {
    const { waiting, jobs } = this.jobs.counts;
    if (fill === waiting / queueLimits.trackedJobsMax)
      return `${waiting} blocked or delayed jobs count against its limit of ${queueLimits.trackedJobsMax}`;
    return `it has ${jobs} jobs, and its ${fill === this.#memoryFill ? "leader" : "coordinator"} is short of memory`;
  }
}

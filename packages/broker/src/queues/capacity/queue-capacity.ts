// Decides how many more jobs one loaded queue partition may take, and says so when it is nearly full.

import type { QueueProblem } from "@varve/api";
import {
  heapBytesOf,
  type Instant,
  type JobQueue,
  memoryFillOf,
  queueFills,
  queueLimits,
  type UnreadCost,
} from "@varve/coordinators";
import { commandAdvice } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { Clock, MemoryGate, MemoryUse } from "@varve/runtime";

/** The members of `QueuePlace` that say which queue partition this is, and whether it is still loaded. */
interface Place {
  readonly groupId: string;
  readonly partition: Partition;
  readonly signal: AbortSignal;
}

export interface QueueCapacityOptions {
  readonly clock: Clock;
  readonly gate: MemoryGate;
  /** The delayed jobs that the queue has accepted but not read. */
  readonly unread: { readonly cost: Readonly<UnreadCost> };
  /** When a job was last locked, or else the queue was loaded, in monotonic time. */
  lastServedMs(): number;
  /** Whether the coordinator has recently rejected a write for lack of space. */
  isThrottled(): boolean;
}

/** Which new jobs a queue partition rejects. "delayed" includes the jobs of stalled keys. */
export type RejectedJobs = "none" | "delayed" | "all";

/** A queue that reads no more records is stalled if none of its jobs starts or falls due for this long. */
const stallMs = 60_000;
/** A key with a packed backlog is stalled if none of its jobs has started for this long. */
const keyStallMs = 10_000;
/** The most due jobs that are unpacked at a time while the node is short of memory. */
const dueJobsMaxWhenFull = 65_536;
/** The most memory that finishing one job can free. */
const dueJobBytes = heapBytesOf.job + heapBytesOf.block + heapBytesOf.rules + heapBytesOf.key;

/**
 * Three limits apply to the jobs that wait in a partition: their number, their coordinator's space and
 * their leader's memory. The fullest decides, in the stages of `queueFills`.
 *
 * Delayed jobs count from when they are accepted, whether they are read or not. Reading one therefore takes
 * no further space, and the queue can reach the due jobs behind it even if others have since used up the rest.
 */
export class QueueCapacity {
  readonly place: Place;
  readonly jobs: JobQueue;
  /** How full the coordinator was for this queue at the last state write. */
  coordinatorFill = 0;
  readonly #options: QueueCapacityOptions;
  #memoryFill = 0;
  /** The memory of the jobs that the queue has read. */
  #readBytes = 0;
  /** The queue's memory, with its unread jobs, when its leader and its coordinator last had space. */
  #grantedBytes: number | undefined;

  constructor(place: Place, jobs: JobQueue, options: QueueCapacityOptions) {
    this.place = place;
    this.jobs = jobs;
    this.#options = options;
  }

  /** The blocked and delayed jobs that are not packed, or will not be once they are read. */
  get waiting(): number {
    return this.jobs.counts.waiting + this.#options.unread.cost.waiting;
  }

  get memory(): Required<MemoryUse> {
    const { heapBytes, bufferBytes } = this.jobs.memory;
    const { cost } = this.#options.unread;
    return { heapBytes: heapBytes + cost.heapBytes, bufferBytes: bufferBytes + cost.bufferBytes };
  }

  get fill(): number {
    const spaceFill = this.#isThrottled ? queueFills.stopsReading : this.#spaceFill;
    return Math.max(this.waiting / queueLimits.trackedJobsMax, spaceFill);
  }

  /** Whether the queue may turn more records into jobs. */
  get canRead(): boolean {
    // A new job could overtake the due jobs that are still packed.
    return !this.#isExhausted && this.jobs.packing.heldFromMs > this.#options.clock.wallMs();
  }

  /**
   * A queue that waits for its workers will reach a new job, and their outage must not become the producers'.
   * Only a queue that is full of far-off or stuck jobs rejects jobs that are due.
   */
  get rejected(): RejectedJobs {
    if (this.fill < queueFills.rejectsDelayed) return "none";
    const { jobs } = this;
    const now = this.#now;
    const waitEndMs = Math.min(jobs.nextWaitEndMs, jobs.packing.heldFromMs);
    if (this.canRead || waitEndMs - now.wallMs < stallMs) return "delayed";
    const isWorking = jobs.counts.locked > 0 && now.monotonicMs - this.#options.lastServedMs() < stallMs;
    return (isWorking || jobs.hasCandidates(now)) && !this.#isExhaustedByDelayed ? "delayed" : "all";
  }

  /** Whether the key has a long backlog that does not move, although the queue does not lack workers. */
  isStalled(keyHash: number): boolean {
    const now = this.#now;
    if (now.wallMs - this.jobs.stalledSinceMs(keyHash) < keyStallMs) return false;
    return !this.jobs.hasCandidates(now) || now.monotonicMs - this.#options.lastServedMs() < keyStallMs;
  }

  get problem(): QueueProblem | undefined {
    const { fill, rejected } = this;
    if (fill < queueFills.warns) return undefined;
    const { groupId, partition } = this.place;
    const kinds = this.jobs.hasBacklogs ? "delayed jobs and the jobs of paused or stuck keys" : "delayed jobs";
    const effect = {
      none: `is nearly full, and will soon reject ${kinds}`,
      delayed: `is full, and rejects ${kinds}${this.canRead ? "" : "; it reads later jobs only as earlier ones finish"}`,
      all: "is full, so it reads no more jobs and rejects new ones",
    }[rejected];
    return {
      kind: rejected === "none" ? "nearly-full" : "full",
      what: `queue ${groupId} in ${partition.topicName}-${partition.id.partition} ${effect}: ${this.#causeOf(fill)}`,
      next: `let workers finish its jobs, ${this.jobs.hasBlocked ? "resume paused keys, " : ""}cancel some, or drop them with ${commandAdvice("queue purge", groupId)}`,
    };
  }

  /** Samples the node's memory. @param use the queue's current `memory`. */
  update(use: Required<MemoryUse>): void {
    const { gate, unread } = this.#options;
    const bytes = use.heapBytes + use.bufferBytes;
    this.#readBytes = bytes - unread.cost.heapBytes - unread.cost.bufferBytes;
    this.#memoryFill = this.#hasFewBlocks ? 0 : memoryFillOf(gate, bytes);
    if (this.#spaceFill < queueFills.stopsReading || this.#grantedBytes === undefined) this.#grantedBytes = bytes;
    const isFull = Math.max(this.#memoryFill, this.coordinatorFill) >= queueFills.rejectsDelayed;
    const { packing } = this.jobs;
    packing.dueJobsMax = isFull ? dueJobsMaxWhenFull : queueLimits.trackedJobsMax * queueFills.stopsReading;
    packing.blockedJobsMax = isFull ? 0 : queueLimits.blockedJobsMax;
    packing.isExhausted = this.#isExhausted;
  }

  get #now(): Instant {
    const { clock } = this.#options;
    return { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
  }

  get #isExhausted(): boolean {
    return this.#isThrottled || this.#exhausts(this.jobs.counts.indexed, this.#readBytes);
  }

  /** Whether the queue would read no more even if its workers finished every job that is due. */
  get #isExhaustedByDelayed(): boolean {
    const { indexed, delayed } = this.jobs.counts;
    // The memory of packed backlogs is not known apart from that of packed delayed jobs.
    return this.#exhausts(delayed, this.jobs.hasBacklogs ? 0 : this.#readBytes - (indexed - delayed) * dueJobBytes);
  }

  #exhausts(indexedJobs: number, bytes: number): boolean {
    if (indexedJobs >= queueLimits.trackedJobsMax * queueFills.stopsReading) return true;
    const bytesMax = (this.#grantedBytes ?? 0) + queueLimits.smallQueueBytesMax;
    return this.#spaceFill >= queueFills.stopsReading && bytes >= bytesMax;
  }

  get #hasFewBlocks(): boolean {
    return this.jobs.counts.blocks + this.#options.unread.cost.blocks < queueLimits.guaranteedBlocks / 2;
  }

  /** How full the leader's memory and the coordinator are for this queue. */
  get #spaceFill(): number {
    const fill = Math.max(this.coordinatorFill, this.#memoryFill);
    return fill === 0 || this.#hasFewBlocks ? 0 : fill;
  }

  get #isThrottled(): boolean {
    return this.#options.isThrottled() && this.jobs.counts.blocks >= queueLimits.guaranteedBlocks / 2;
  }

  #causeOf(fill: number): string {
    const { waiting } = this;
    const jobs = this.jobs.counts.jobs + this.#options.unread.cost.jobs;
    if (fill === waiting / queueLimits.trackedJobsMax)
      return `${waiting} blocked or delayed jobs count against its limit of ${queueLimits.trackedJobsMax}`;
    return `it has ${jobs} jobs, and its ${fill === this.#memoryFill ? "leader" : "coordinator"} is short of memory`;
  }
}

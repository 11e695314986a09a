// Decides how many more jobs one loaded queue partition may take, and says so when it is nearly full.

import type { QueueProblem } from "@varve/api";
import {
  heapBytesOf,
  type Instant,
  type JobQueue,
  memoryFillOf,
  queueFills,
  queueLimits,
  type Spiller,
  type UnreadCost,
} from "@varve/coordinators";
import { commandAdvice } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { Clock, MemoryGate, MemoryUse } from "@varve/runtime";
import { BlockedForecast } from "./blocked-forecast.ts";

/** The members of `QueuePlace` that say which queue partition this is, and whether it is still loaded. */
interface Place {
  readonly groupId: string;
  readonly partition: Partition;
  readonly leadership: { readonly lastStableOffset: number };
  readonly signal: AbortSignal;
}

export interface QueueCapacityOptions {
  readonly clock: Clock;
  readonly gate: MemoryGate;
  readonly spiller: Spiller;
  /** Returns how many more bytes of state fit into the node's memory budget. */
  freeBytes(): number;
  /** The memory and count of the delayed jobs that are in the log, but that the queue has not read yet. */
  readonly unread: { readonly cost: Readonly<UnreadCost> };
  /** When a job was last locked, or else the queue was loaded, in monotonic time. */
  lastServedMs(): number;
  /** Whether the coordinator has recently rejected a write for lack of space. */
  isThrottled(): boolean;
}

/** Which new jobs a full queue partition rejects. "delayed" also covers jobs whose record key has a stuck backlog. */
export type RejectedJobs = "none" | "delayed" | "all";

const spaceStages = ["overfull", "outOfMemory"] as const;
type SpaceStage = (typeof spaceStages)[number];

/**
 * A queue that is far over a limit (`queueFills.overfull`) counts as stalled if none of its jobs starts or falls
 * due for this long.
 */
const stallMs = 60_000;
/**
 * A record key counts as stalled if its backlog of waiting jobs has not moved for this long, or its first job is
 * delayed for longer.
 */
const keyStallMs = 10_000;
/**
 * The most due jobs that a queue expands at a time from their compact encoding, so that they can be delivered,
 * while the node is short of memory.
 */
const dueJobsMaxWhenFull = 65_536;
/** The most memory that finishing one job can free. */
const dueJobBytes = heapBytesOf.job + heapBytesOf.block + heapBytesOf.rules + heapBytesOf.key;

/**
 * Decides whether a queue partition is too full to read or accept more jobs. Three limits apply to waiting jobs:
 * their number, their coordinator's space and their leader's memory. The fullest decides, by the thresholds in
 * `queueFills`. Delayed jobs count from when they are produced, even while unread. Accepted jobs can still exceed
 * a limit, as when they turn into retries. The queue then rejects new jobs, but keeps reading to reach the due
 * ones. What does not fit its memory goes to disk.
 */
export class QueueCapacity {
  readonly place: Place;
  readonly jobs: JobQueue;
  readonly spiller: Spiller;
  /** How full the coordinator was for this queue at the last state write, as a ratio to its limits. */
  coordinatorFill = 0;
  readonly #options: QueueCapacityOptions;
  readonly #forecast: BlockedForecast;
  #memoryFill = 0;
  /** The memory and the scratch space of the jobs that the queue has read. */
  #readBytes = 0;
  /**
   * The memory that this queue partition, with its unread jobs, had when its leader and coordinator were last
   * below each threshold of fullness (see `queueFills`). The queue may keep that much.
   */
  readonly #grantedBytes: Partial<Record<SpaceStage, number>> = {};

  constructor(place: Place, jobs: JobQueue, options: QueueCapacityOptions) {
    this.place = place;
    this.jobs = jobs;
    this.spiller = options.spiller;
    this.#options = options;
    this.#forecast = new BlockedForecast(jobs);
  }

  /**
   * The number of jobs that wait for their due time or for an earlier job with their key, including unread ones.
   * Jobs that are kept in the compact encoding do not count.
   */
  get waiting(): number {
    return this.jobs.counts.waiting + this.#options.unread.cost.waiting;
  }

  get memory(): Required<MemoryUse> {
    const { heapBytes, bufferBytes } = this.jobs.memory;
    const { cost } = this.#options.unread;
    const cachedBytes = this.spiller.scratch.memoryBytes;
    return { heapBytes: heapBytes + cost.heapBytes, bufferBytes: bufferBytes + cost.bufferBytes + cachedBytes };
  }

  get fill(): number {
    const spaceFill = this.#isThrottled ? queueFills.outOfMemory : this.#spaceFill;
    return Math.max(this.waiting / queueLimits.trackedJobsMax, spaceFill);
  }

  /** Whether the queue may turn more records into jobs. */
  get canRead(): boolean {
    if (this.#holdsDueJobs) return false;
    if (!this.#isOverfull) return true;
    const { indexed, waiting, locked } = this.jobs.counts;
    return indexed - waiting - locked < queueLimits.overfullReadyJobsMax && !this.#isOutOfMemory;
  }

  /**
   * Which new jobs the queue rejects now. Only a queue that is full of far-off or stuck jobs rejects jobs that are
   * due. One that merely waits for its workers will reach a new job, and an outage of the workers must not stop
   * the producers.
   */
  get rejected(): RejectedJobs {
    if (this.fill < queueFills.rejectsDelayed) return "none";
    if (!this.#isOverfull && !this.#holdsDueJobs) return "delayed";
    const { jobs } = this;
    const now = this.#now;
    const { indexed, delayed } = jobs.counts;
    // The memory of packed backlogs is not known apart from that of packed delayed jobs.
    const delayedBytes = jobs.hasBacklogs ? 0 : this.#readBytes - (indexed - delayed) * dueJobBytes;
    // The remaining space is for the jobs that were accepted already.
    if (this.#exceeds("overfull", delayedBytes) || (this.#isOutOfMemory && !jobs.hasCandidates(now))) return "all";
    if (Math.min(jobs.nextWaitEndMs, jobs.packing.heldFromMs) - now.wallMs < stallMs) return "delayed";
    const isWorking = jobs.counts.locked > 0 && now.monotonicMs - this.#options.lastServedMs() < stallMs;
    return (isWorking || jobs.hasCandidates(now)) && delayed < overfullJobs() ? "delayed" : "all";
  }

  /** Whether the jobs with this record key are stuck, although the queue does not lack workers. */
  isStalled(keyHash: number): boolean {
    const now = this.#now;
    if (this.jobs.heldUntilMs(keyHash) - now.wallMs >= keyStallMs) return true;
    if (now.wallMs - this.jobs.stalledSinceMs(keyHash) < keyStallMs) return false;
    return !this.jobs.hasCandidates(now) || now.monotonicMs - this.#options.lastServedMs() < keyStallMs;
  }

  get problem(): QueueProblem | undefined {
    const { fill, rejected } = this;
    if (fill < queueFills.warns) return undefined;
    const { groupId, partition } = this.place;
    const { hasBacklogs, hasBlocked } = this.jobs;
    const kinds = hasBacklogs || hasBlocked ? "delayed jobs and the jobs of paused or stuck keys" : "delayed jobs";
    const queue = `queue ${groupId} in ${partition.topicName}-${partition.id.partition}`;
    const resume = hasBlocked ? "resume paused keys, " : "";
    const unblock = this.#adviceForBlocked;
    const purge = (...flags: string[]) => commandAdvice("queue purge", groupId, ...flags);
    if (rejected === "all" && this.#isOutOfMemory && !this.spiller.isCatchingUp) {
      const why = this.spiller.problem === undefined ? "" : ` (${this.spiller.problem})`;
      return {
        kind: "out-of-memory",
        what: `${queue} is full, so it reads no more jobs and rejects new ones: ${this.#spaceCause}, and cannot spill them${why}`,
        next: `give the brokers more memory or disk space, ${unblock ?? `${resume}or drop its delayed jobs with ${purge("--state", "delayed")}`}`,
      };
    }
    const effect = {
      none: `is nearly full, and will soon reject ${kinds}`,
      delayed: `is full, and rejects ${kinds}${this.canRead ? "" : "; it reads later jobs only as earlier ones finish"}`,
      all: "is full, and rejects all new jobs",
    }[rejected];
    return {
      kind: rejected === "none" ? "nearly-full" : "full",
      what: `${queue} ${effect}: ${this.#causeOf(fill)}`,
      next: unblock ?? `let workers finish its jobs, ${resume}cancel some, or drop them with ${purge()}`,
    };
  }

  /**
   * Recomputes how full the queue partition is from the node's free memory, and sets how many of its jobs may be
   * held outside the compact encoding.
   * @param use the queue's current `memory`.
   */
  update(use: Required<MemoryUse>): void {
    const { gate, unread, freeBytes } = this.#options;
    const bytes = use.heapBytes + use.bufferBytes + this.spiller.scratch.bytes;
    this.#readBytes = bytes - unread.cost.heapBytes - unread.cost.bufferBytes;
    const blockedBytes = this.#forecast.update(this.place.leadership.lastStableOffset);
    const forecastFill = blockedBytes > 0 && blockedBytes > freeBytes() ? queueFills.rejectsDelayed : 0;
    const budgetFill = memoryFillOf(gate, bytes, this.spiller.isLimited, !this.spiller.isBehind);
    this.#memoryFill = this.#hasFewBlocks ? 0 : Math.max(budgetFill, forecastFill);
    const spaceFill = this.#spaceFill;
    for (const stage of spaceStages)
      if (spaceFill < queueFills[stage] || this.#grantedBytes[stage] === undefined) this.#grantedBytes[stage] = bytes;
    const isFull = Math.max(this.#memoryFill, this.coordinatorFill) >= queueFills.rejectsDelayed;
    const { packing } = this.jobs;
    packing.dueJobsMax = isFull ? dueJobsMaxWhenFull : overfullJobs();
    packing.blockedJobsMax = isFull ? 0 : queueLimits.blockedJobsMax;
    packing.setOutOfMemory(this.#isOutOfMemory);
  }

  get #now(): Instant {
    const { clock } = this.#options;
    return { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
  }

  /**
   * Whether the queue lacks the capacity to expand some due jobs from their compact encoding, so that they cannot
   * be delivered yet. A new job could overtake them.
   */
  get #holdsDueJobs(): boolean {
    return this.jobs.packing.heldFromMs <= this.#options.clock.wallMs();
  }

  get #isOverfull(): boolean {
    return (
      this.#isThrottled || this.jobs.counts.indexed >= overfullJobs() || this.#exceeds("overfull", this.#readBytes)
    );
  }

  get #isOutOfMemory(): boolean {
    return this.#isThrottled || this.#exceeds("outOfMemory", this.#readBytes);
  }

  /**
   * Whether this queue is over its share of memory: its leader or coordinator has reached the threshold `stage`,
   * and `bytes` exceed what the queue had before that by `smallQueueBytesMax`.
   */
  #exceeds(stage: SpaceStage, bytes: number): boolean {
    const bytesMax = (this.#grantedBytes[stage] ?? 0) + queueLimits.smallQueueBytesMax;
    return this.#spaceFill >= queueFills[stage] && bytes >= bytesMax;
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

  /**
   * The advice for a full queue in which most jobs wait for keys that no worker is running, so that more workers
   * would not help.
   */
  get #adviceForBlocked(): string | undefined {
    const { jobs, blocked, blockedKeys, locked } = this.jobs.counts;
    if (2 * blocked <= jobs || 2 * locked >= blockedKeys) return undefined;
    const { groupId } = this.place;
    const retry = `make the delayed first job of a key due with ${commandAdvice("job retry", groupId, "--at", "TOPIC:PARTITION:OFFSET")}`;
    const purge = commandAdvice("queue purge", groupId, "--state", "blocked");
    return `${retry}, resume paused keys, or drop the ${blocked} jobs that wait for their keys with ${purge}`;
  }

  #causeOf(fill: number): string {
    const { waiting } = this;
    if (fill !== waiting / queueLimits.trackedJobsMax) return this.#spaceCause;
    return `${waiting} blocked or delayed jobs count against its limit of ${queueLimits.trackedJobsMax}`;
  }

  get #spaceCause(): string {
    const jobs = this.jobs.counts.jobs + this.#options.unread.cost.jobs;
    const node = this.#memoryFill >= this.coordinatorFill && !this.#isThrottled ? "leader" : "coordinator";
    return `it has ${jobs} jobs, and its ${node} is short of memory`;
  }
}

/**
 * The number of jobs held outside the compact encoding at which a queue partition is so far over its limit
 * (`queueFills.overfull`) that it reads only as far as its workers need.
 */
function overfullJobs(): number {
  return queueLimits.trackedJobsMax * queueFills.overfull;
}

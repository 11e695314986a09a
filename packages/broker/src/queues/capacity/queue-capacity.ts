// Decides how many more jobs one loaded queue partition may take, and says so when it is nearly full.

import type { QueueProblem } from "@varve/api";
import { type Instant, type JobQueue, queueFills, queueLimits, type Spiller } from "@varve/coordinators";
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
  readonly spiller: Spiller;
  /** When a job was last locked, or else the queue was loaded, in monotonic time. */
  lastServedMs(): number;
  /** Whether the coordinator has recently rejected a write for lack of space. */
  isThrottled(): boolean;
}

/** Which new jobs a full queue partition rejects. "delayed" also covers jobs whose record key has a stuck backlog. */
export type RejectedJobs = "none" | "delayed" | "all";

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

/**
 * Decides whether a queue partition is too full to read or accept more jobs. Two limits apply to the jobs that it
 * has read: the number that wait, and their coordinator's space. The fuller decides, by the thresholds in
 * `queueFills`. Accepted jobs can exceed a limit, as when they were unread or turn into retries. The queue then
 * rejects new jobs, but keeps reading to reach the due ones. What does not fit the memory spills, so memory is a
 * limit only when the disk is full too.
 */
export class QueueCapacity {
  readonly place: Place;
  readonly jobs: JobQueue;
  readonly spiller: Spiller;
  /** How full the coordinator was for this queue at the last state write, as a ratio to its limits. */
  coordinatorFill = 0;
  readonly #options: QueueCapacityOptions;
  /** Whether the memory budget rejected growth at the last `update`, with state left that should be spilled. */
  #isBehindBudget = false;

  constructor(place: Place, jobs: JobQueue, options: QueueCapacityOptions) {
    this.place = place;
    this.jobs = jobs;
    this.spiller = options.spiller;
    this.#options = options;
  }

  get memory(): Required<MemoryUse> {
    const { heapBytes, bufferBytes } = this.jobs.memory;
    return { heapBytes, bufferBytes: bufferBytes + this.spiller.scratch.memoryBytes };
  }

  get fill(): number {
    return Math.max(this.jobs.counts.waiting / queueLimits.trackedJobsMax, this.#spaceFill);
  }

  /** Whether the queue may turn more records into jobs. */
  get canRead(): boolean {
    if (this.#holdsDueJobs || this.#isBehindBudget || this.#isOutOfMemory) return false;
    const { indexed, waiting, locked } = this.jobs.counts;
    if (indexed < overfullJobs() && this.#spaceFill < queueFills.overfull) return true;
    return indexed - waiting - locked < queueLimits.overfullReadyJobsMax;
  }

  /**
   * Which new jobs the queue rejects now. Only a queue that is full of far-off or stuck jobs rejects jobs that are
   * due. One that merely waits for its workers will reach a new job, and an outage of the workers must not stop
   * the producers.
   */
  get rejected(): RejectedJobs {
    if (this.fill < queueFills.rejectsDelayed) return "none";
    if (this.#isOutOfMemory) return "all";
    const { jobs } = this;
    const now = this.#now;
    const { indexed, delayed } = jobs.counts;
    if (indexed < overfullJobs() && !this.#holdsDueJobs) return "delayed";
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
    if (this.#isOutOfMemory) {
      const cause = this.spiller.problem === undefined ? "" : ` (${this.spiller.problem})`;
      const node = this.#isBehindBudget ? "leader" : "coordinator";
      return {
        kind: "out-of-memory",
        what: `${queue} is full, so it reads no more jobs and rejects new ones: its ${node} is short of memory, and cannot spill${cause}`,
        next: "give the brokers more memory or disk space; `varve cluster health` names what takes them",
      };
    }
    const drop = `let workers finish its jobs, ${resume}cancel some, or drop them with ${commandAdvice("queue purge", groupId)}`;
    const effect = {
      none: `is nearly full, and will soon reject ${kinds}`,
      delayed: `is full, and rejects ${kinds}${this.canRead ? "" : "; it reads later jobs only as earlier ones finish"}`,
      all: "is full, and rejects all new jobs",
    }[rejected];
    return {
      kind: rejected === "none" ? "nearly-full" : "full",
      what: `${queue} ${effect}: ${this.#causeOf(fill)}`,
      next: this.#adviceForBlocked ?? drop,
    };
  }

  /** Follows the node's memory, and sets how many jobs may be unpacked. Call after `spiller.check`. */
  update(): void {
    this.#isBehindBudget = this.spiller.isBehind && this.#options.gate.wouldReject("growth");
    const isShort = this.spiller.isShort || this.coordinatorFill >= queueFills.rejectsDelayed;
    const { packing } = this.jobs;
    packing.dueJobsMax = isShort ? dueJobsMaxWhenFull : overfullJobs();
    packing.blockedJobsMax = isShort ? 0 : queueLimits.blockedJobsMax;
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

  get #isOutOfMemory(): boolean {
    return this.#spaceFill >= queueFills.outOfMemory;
  }

  /** How full the leader's memory and the coordinator are for this queue. A few blocks always fit the coordinator. */
  get #spaceFill(): number {
    if (this.#isBehindBudget && this.spiller.problem !== undefined) return queueFills.outOfMemory;
    const fill = this.#options.isThrottled() ? queueFills.outOfMemory : this.coordinatorFill;
    return fill === 0 || this.jobs.counts.blocks < queueLimits.guaranteedBlocks / 2 ? 0 : fill;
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
    const { waiting, jobs } = this.jobs.counts;
    if (fill === this.#spaceFill) return `it has ${jobs} jobs, and its coordinator is short of space for them`;
    return `${waiting} blocked or delayed jobs count against its limit of ${queueLimits.trackedJobsMax}`;
  }
}

/**
 * The number of jobs held outside the compact encoding at which a queue partition is so far over its limit
 * (`queueFills.overfull`) that it reads only as far as its workers need.
 */
function overfullJobs(): number {
  return queueLimits.trackedJobsMax * queueFills.overfull;
}

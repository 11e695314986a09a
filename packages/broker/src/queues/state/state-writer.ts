// Writes the changes of one loaded queue partition to its coordinator.

import type { WrittenQueueState } from "@varve/api";
import type { JobQueue } from "@varve/coordinators";
import type { JobTracker } from "../jobs/job-tracker.ts";
import { instant, type QueueContext, type QueuePlace } from "../queue-context.ts";
import { takeJobChanges } from "../routing/job-changes.ts";
import { takeWrite } from "../routing/state-writes.ts";
import { GroupCommit } from "./group-commit.ts";
import type { Reservation } from "./reservation.ts";

/**
 * The view of a loaded queue partition whose changes `StateWriter` stores at the coordinator. `LoadedQueue`
 * implements it.
 */
interface WrittenQueue {
  readonly place: QueuePlace;
  readonly jobs: JobQueue;
  readonly tracker: JobTracker;
  readonly source: { readonly hasUnread: boolean };
}

export interface StateWriterOptions {
  readonly stateEpoch: number;
  /**
   * Applies the coordinator's response to a state write, which has the group's current settings and says how full
   * the coordinator is.
   */
  written(response: WrittenQueueState): void;
  unload(reason: unknown): void;
}

/**
 * Stores one loaded queue partition's changes at its coordinator. It is *idle*, *writing* or *failed*.
 *
 * A write carries only what has changed since the previous write. After a failure the leader cannot tell
 * what is stored, and a further write could leave a gap that loses jobs. So a failure unloads the queue,
 * and the next request loads the stored state again.
 */
export class StateWriter {
  /**
   * The fencing token that this leader got when it loaded the queue's state. The coordinator rejects
   * writes with an older token.
   */
  readonly stateEpoch: number;
  /**
   * The monotonic time by which a background write of the queue's state must start; Infinity if none is
   * scheduled.
   */
  dueMs: number = Number.POSITIVE_INFINITY;
  /** Whether the leader knows exactly what the coordinator has stored: not during a write, or after a failed one. */
  isKnown = true;
  /** The queue's read position as of the last state write that succeeded. */
  durableReadOffset = 0;
  readonly #context: QueueContext;
  readonly #queue: WrittenQueue;
  readonly #reservation: Reservation;
  readonly #options: StateWriterOptions;
  readonly #commits: GroupCommit;
  /** The queue's read position as of the last state write that was sent. */
  #sentReadOffset = 0;

  constructor(context: QueueContext, queue: WrittenQueue, reservation: Reservation, options: StateWriterOptions) {
    this.stateEpoch = options.stateEpoch;
    this.#context = context;
    this.#queue = queue;
    this.#reservation = reservation;
    this.#options = options;
    this.#commits = new GroupCommit(context.broker.clock, () => this.#write());
  }

  /**
   * The queue's read position in the last state write that was sent. No sent write has locked a job from this
   * offset on.
   */
  get sentReadOffset(): number {
    return this.#sentReadOffset;
  }

  /** How many offsets the queue has read since the last state write was sent. */
  get unsentRecords(): number {
    return this.#queue.jobs.head.readOffset - this.#sentReadOffset;
  }

  /**
   * Notes that the coordinator already has the queue's current read position. Call once the state has
   * been loaded.
   */
  loaded(): void {
    this.#sentReadOffset = this.#queue.jobs.head.readOffset;
    this.durableReadOffset = this.#sentReadOffset;
  }

  /** Whether no write is in flight or requested. */
  get isIdle(): boolean {
    return this.#commits.isIdle;
  }

  /** Resolves when all changes so far are durable. If the queue is unloaded, rejects after the write in flight. */
  commit(): Promise<void> {
    return this.#commits.commit();
  }

  async #write(): Promise<void> {
    const { place, jobs, source, tracker } = this.#queue;
    const { groupId, partition, signal } = place;
    signal.throwIfAborted();
    this.#sentReadOffset = jobs.head.readOffset;
    const now = instant(this.#context.broker.clock);
    const isDrained = !source.hasUnread && !jobs.hasCandidates(now);
    const reserving = this.#reservation.prepare(isDrained, now.monotonicMs);
    const changes = jobs.takeChanges();
    const hasBlocks = changes.length > 0;
    this.dueMs = Number.POSITIVE_INFINITY;
    this.isKnown = false;
    const jobChanges = tracker.takeChanges();
    try {
      do {
        // A job's outcome is stored no later than the block that drops the job, or a crash could lose its result.
        const reported = jobChanges.length > 0 && { changes: takeJobChanges(jobChanges) };
        const blocks = jobChanges.length > 0 ? [] : takeWrite(changes);
        const write = { groupId, id: partition.id, stateEpoch: this.stateEpoch, blocks, ...reported };
        this.#options.written(await this.#context.writes.write(write, signal));
      } while (changes.length + jobChanges.length > 0);
    } catch (error) {
      this.#options.unload(error);
      throw signal.reason;
    }
    this.isKnown = true;
    this.durableReadOffset = this.#sentReadOffset;
    if (hasBlocks) this.#reservation.stored(reserving);
  }
}

// What a queue does with the records of steps and events: it counts none as a job, and an event wakes its job.

import type { JobQueue } from "@varve/coordinators";
import { decodeUtf8, encodeUtf8, isStepRecord, queueHeaders, stepOwnerOf } from "@varve/model";
import { awaited, type Task } from "@varve/runtime";
import type { JobTracker } from "../jobs/job-tracker.ts";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import type { JobMention } from "../records/cancel-records.ts";
import type { RecordRun } from "../records/record-run.ts";

/**
 * Follows a topic with `job.steps` ahead of the queue's read position, so that an event need not wait for the backlog.
 * It stores nothing. The next leader starts again at the read position, and a repeated wake costs only a delivery.
 *
 * Invariant: the read position passes an event only after its job is woken, so that one state write has both.
 */
export class StepRecords {
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #jobs: JobQueue;
  readonly #tracker: JobTracker;
  /** The queue's read position, when the other fields were last right. */
  #readOffset = 0;
  #position = 0;
  #unread = 0;
  /** The offset after the last job below `position`. */
  #jobsEnd = 0;

  constructor(context: QueueContext, place: QueuePlace, jobs: JobQueue, tracker: JobTracker) {
    this.#context = context;
    this.#place = place;
    this.#jobs = jobs;
    this.#tracker = tracker;
  }

  /** The offset below which every event has woken its job. */
  get position(): number {
    // A reset or a deletion has moved the read position.
    if (this.#readOffset !== this.#jobs.head.readOffset) {
      this.#readOffset = this.#jobs.head.readOffset;
      this.#position = this.#readOffset;
      this.#unread = 0;
      this.#jobsEnd = 0;
    }
    return this.#position;
  }

  /** The number of steps and events from the read position to `position`. */
  get unread(): number {
    return this.position > this.#readOffset ? this.#unread : 0;
  }

  get isBehind(): boolean {
    const { partition, leadership } = this.#place;
    return partition.config["job.steps"] && this.position < leadership.lastStableOffset && !this.#tracker.isBlocked;
  }

  /**
   * Moves `position` past the records of a read that began at or below it, and wakes the jobs of their events.
   * @returns false if they must be read again.
   * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE
   */
  *follow(runs: readonly RecordRun[], nextOffset: number): Task<boolean> {
    const { position } = this;
    const readOffset = this.#readOffset;
    const fresh = runs.filter(({ offset }) => offset >= position && offset < nextOffset);
    const events = fresh.filter(({ rules }) => rules.some(({ key }) => key === queueHeaders.event));
    const mentions: JobMention[] = [];
    const offsets: number[] = [];
    for (const event of events) {
      const owner = stepOwnerOf(decodeUtf8(event.record().key ?? new Uint8Array(0)));
      if (owner === undefined) continue;
      if ("jobId" in owner) mentions.push({ offset: event.offset, jobId: encodeUtf8(owner.jobId) });
      else offsets.push(this.#jobs.offsetOf(owner.offset));
    }
    const named = mentions.length === 0 ? [] : yield* awaited(this.#tracker.find(mentions));
    if (named === undefined || this.position !== position || this.#readOffset !== readOffset) return false;
    const { broker, metrics } = this.#context;
    const found = [...offsets.filter((offset) => this.#jobs.has(offset)), ...named];
    for (const offset of found) this.#jobs.edits.change(offset, "promote", broker.clock.wallMs());
    const steps = fresh.filter(({ rules }) => isStepRecord(rules));
    this.#unread += steps.length;
    this.#jobsEnd = fresh.findLast(({ rules }) => !isStepRecord(rules))?.end ?? this.#jobsEnd;
    this.#position = Math.max(position, nextOffset);
    // An event may be for a job that the queue has not read yet, which will find it when it starts.
    if (events.length > found.length && this.#jobsEnd <= readOffset)
      metrics.jobs.add(events.length - found.length, { event: "unmatched-event" });
    return true;
  }

  /** Call just before the read position moves to `nextOffset`, with the records that it passes. */
  pass(runs: readonly RecordRun[], nextOffset: number): void {
    const { position } = this;
    for (const { offset, rules } of runs)
      if (offset < Math.min(position, nextOffset) && isStepRecord(rules)) this.#unread--;
    this.#position = Math.max(position, nextOffset);
    this.#readOffset = nextOffset;
  }
}

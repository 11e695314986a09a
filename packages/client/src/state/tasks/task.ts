// A task is what a pipeline processes as a unit: partition N of every input with its state, or a
// source without state. A source is one partition that is being repartitioned, or all of them, merged by time.

import { partitionKey } from "@varve/model";
import type { PipelineInputs } from "../../log/transaction/pipeline-inputs.ts";
import { never } from "../stores/entry.ts";
import { copyClock, type EventClock, latestOf, noTime } from "../time/event-clock.ts";
import type { InputQueue } from "./input-queue.ts";
import { formatNote, parseNote, type TaskStatus } from "./offset-note.ts";
import type { Operator } from "./operator.ts";
import type { PartitionState } from "./partition-state.ts";
import type { StateTopics } from "./topics.ts";

/**
 * Lets a partition close its windows and timers up to the event time `closedMs`, although its own
 * records have not advanced stream time that far, as on an idle input.
 */
export interface TimeGrant {
  readonly closedMs: number;
  /**
   * For each input partition, the offset up to which records must be processed and committed before
   * windows may close up to `closedMs`. Closing them sooner would make those records late.
   */
  readonly ends: readonly number[];
}

/**
 * A pipeline's unit of work, as in Kafka Streams. A task normally processes partition N of every input
 * topic, and owns the state for those partitions. A "source" task has no state: it only merges input
 * partitions by time, or copies their records to the repartition topic.
 */
export class Task {
  readonly partition: number;
  readonly inputs: readonly InputQueue[];
  /**
   * Whether this unit of a pipeline's work has no state, and only merges its input partitions by time or copies
   * their records to the repartition topic.
   */
  readonly isSource: boolean;
  /**
   * The state of the partition that this task processes. Undefined while it is restored from the changelog, and
   * for a stateless task.
   */
  state: PartitionState | undefined;
  grant: TimeGrant | undefined;
  /**
   * Whether this partition's own records advance its stream time. False in a repartition topic, where
   * records are out of time order, so that the time comes from the original inputs.
   */
  readonly keepsTime: boolean;
  /**
   * Whether this partition needs a commit even without new records, to store changed metadata, as after
   * a failover to a mirror.
   */
  mustCommit = false;
  /**
   * Whether processing is on hold at startup, while a check runs that the committed offsets are safe
   * to resume from. Only tasks without state use this flag.
   */
  isChecking = false;
  /**
   * Whether this partition has seen a sign of inconsistent partitioning: a key that was hashed
   * differently from the others, or that also has state in another partition.
   */
  hasMisplacedKeys = false;
  /**
   * In a stream-table join, the wall time until which the next stream record is held back, in case its
   * table row is delayed.
   */
  heldUntilMs = 0;
  /** The wall time at which the inputs were last seen without unread records, or `noTime`. */
  drainedMs: number = noTime;
  /**
   * In a pipeline with an `until` option and a repartition topic: the stream time at which the original inputs
   * ended. Set once this task has read all their repartitioned records.
   */
  sourceFinalMs: number | undefined;
  /**
   * For a task that repartitions a join's table: how long compaction keeps the table's tombstones.
   */
  tombstoneMs: number = never;
  /**
   * The stream time (highest event time so far) of a stateless task, counting the records of the open
   * transaction. A stateful task keeps its stream time in its state instead.
   */
  #clock: EventClock;

  constructor(inputs: readonly InputQueue[], { sources }: StateTopics) {
    const { topic, partition } = inputs[0]!.partition;
    this.partition = partition;
    this.inputs = inputs;
    this.isSource = sources.includes(topic);
    this.keepsTime = this.isSource || sources.length === 0;
    this.#clock = this.#committedClock();
  }

  /**
   * The stream time at which this partition's input ended, in a pipeline with an `until` option.
   * Undefined while there is more input.
   */
  get finalMs(): number | undefined {
    const isExhausted = this.keepsTime && this.inputs.every((input) => input.isExhausted);
    return isExhausted ? this.clock.timeMs : this.sourceFinalMs;
  }

  get clock(): EventClock {
    return this.state?.header ?? this.#clock;
  }

  get isOwned(): boolean {
    return this.inputs.every(({ partition }) => partition.state === "active");
  }

  /**
   * Whether this task can process a record now. It reads its input partitions in time order, so one of
   * them must have a fetched record, and none may be waiting for a fetch that could bring an earlier
   * one.
   */
  get hasInput(): boolean {
    const { inputs } = this;
    return inputs.some(({ isEmpty }) => !isEmpty) && !inputs.some(({ isAwaited }) => isAwaited);
  }

  /**
   * The event time up to which this partition may close windows and fire timers without getting more
   * records, as when its input is idle. It is `noTime` until such a time is set and the records before
   * it are committed.
   */
  get grantedMs(): number {
    const { grant } = this;
    const isReached = grant?.ends.every((end, at) => this.inputs[at]!.partition.next! >= end);
    return isReached ? grant!.closedMs : noTime;
  }

  get nextDueMs(): number {
    return this.state?.store.nextDueMs ?? never;
  }

  /**
   * Adds all of this task's input partitions to the transaction, even those without new records. If
   * another instance has taken one over, committing its offset fails, which fences this instance.
   */
  join(transaction: PipelineInputs): void {
    for (const input of this.inputs) input.progress = transaction.add(input.partition);
  }

  /**
   * Prepares a commit by recording the input offsets in the state, and the changelog's topic id in the
   * offsets' metadata. The next start can then detect that state and offsets no longer belong
   * together.
   */
  prepareCommit(topics: StateTopics, operator: Operator, wallMs: number): void {
    const { topicId: changelog, promotedEpoch } = topics.changelog;
    const { state } = this;
    const first = this.inputs[0]!.partition;
    if (state !== undefined) {
      const { header } = state;
      if (header.table !== undefined) header.writtenMs = wallMs;
      if (operator.ttlMs === undefined) header.hasTtl = undefined;
      header.expiresByEventTime = operator.eventTime !== undefined || undefined;
      header.promotedEpoch = promotedEpoch;
      header.lateRecords += state.lateCount;
    }
    const table = first.topic === topics.table ? { topicId: first.id.topicId, writtenMs: wallMs } : undefined;
    for (const { partition, progress, note } of this.inputs) {
      progress!.metadata = formatNote({
        changelog,
        fromMs: note.fromMs,
        ...(this.isSource && { ...this.#clock, promotedEpoch, table }),
        ...(state !== undefined && partition === first && { status: this.#statusOf(state) }),
      });
      state?.include(partitionKey(partition.id), progress!.offset);
    }
  }

  /**
   * After a transaction, resets this task's offset metadata and stream time to what is now committed.
   * @param isCommitted pass false if the outcome is unknown. The task then keeps its older stream
   * time, which is safe because it only delays the closing of windows.
   */
  endTransaction(isCommitted: boolean): void {
    for (const input of this.inputs) {
      if (isCommitted) input.note = parseNote(input.progress!.metadata);
      input.dropIfMoved();
    }
    // A split key may have been found while the commit was in flight.
    const isUnreported = this.hasMisplacedKeys && !this.inputs[0]!.note.status?.hasMisplacedKeys;
    this.mustCommit &&= !isCommitted || isUnreported;
    this.#clock = this.#committedClock();
  }

  /**
   * Returns this task's stream time as of its last commit, which is stored in the offset metadata of
   * each input partition. It takes the highest of those values, because a newly added partition has
   * none yet.
   */
  #committedClock(): EventClock {
    const notes = this.inputs.map(({ note }) => note);
    return copyClock(notes.reduce((latest, note) => (latestOf(note) > latestOf(latest) ? note : latest)));
  }

  /**
   * Builds a partition's state statistics for monitoring. The totals can be off if an SDK up to 0.3.0, which
   * kept none, has changed the state.
   */
  #statusOf({ header }: PartitionState): TaskStatus {
    return {
      streamTimeMs: latestOf(header) === noTime ? undefined : Math.max(latestOf(header), header.closedMs),
      lateRecords: header.lateRecords,
      entries: Math.max(0, header.entries),
      size: Math.max(0, header.size),
      hasMisplacedKeys: this.hasMisplacedKeys || undefined,
    };
  }
}

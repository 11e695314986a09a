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

/** Lets entries close although the task's own records have not moved its stream time. */
export interface TimeGrant {
  readonly closedMs: number;
  /** For each input, the offset up to which the task must have committed first. */
  readonly ends: readonly number[];
}

export class Task {
  readonly partition: number;
  readonly inputs: readonly InputQueue[];
  /** Whether it copies records to the repartition topic. It then has no state. */
  readonly isSource: boolean;
  /** Undefined while it is being restored. */
  state: PartitionState | undefined;
  grant: TimeGrant | undefined;
  /** Whether its own records move its stream time. Behind a repartition topic, the sources keep the time. */
  readonly keepsTime: boolean;
  /** Whether the task commits its position once even without input, as after a promotion. */
  mustCommit = false;
  /** Whether a source waits for the check of its offsets. */
  isChecking = false;
  /** Whether a key has not fitted the partitioner of the others, or had state in two partitions, since the task started. */
  hasMisplacedKeys = false;
  /** The wall time until which the next record waits for rows of a table. */
  heldUntilMs = 0;
  /** The stream time at which the sources of a bounded run have ended, once the task has read all that they wrote. */
  sourceFinalMs: number | undefined;
  /** For a source with a table: how long compaction keeps the table's tombstones. */
  tombstoneMs: number = never;
  /** A source's clock in the open transaction. */
  #clock: EventClock;

  constructor(inputs: readonly InputQueue[], { sources }: StateTopics) {
    const { topic, partition } = inputs[0]!.partition;
    this.partition = partition;
    this.inputs = inputs;
    this.isSource = sources.includes(topic);
    this.keepsTime = this.isSource || sources.length === 0;
    this.#clock = this.#committedClock();
  }

  /** The last stream time of a bounded run, once the task has no more input. */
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

  /** Whether it has a record, and need not wait for an earlier one of another input. */
  get hasInput(): boolean {
    const { inputs } = this;
    return inputs.some(({ isEmpty }) => !isEmpty) && !inputs.some(({ isAwaited }) => isAwaited);
  }

  /** The event time up to which the grant lets entries close now. */
  get grantedMs(): number {
    const { grant } = this;
    const isReached = grant?.ends.every((end, at) => this.inputs[at]!.partition.next! >= end);
    return isReached ? grant!.closedMs : noTime;
  }

  get nextDueMs(): number {
    return this.state?.store.nextDueMs ?? never;
  }

  /**
   * Adds every input to the transaction, also one without progress. The commit of their offsets is
   * what fences an instance that has lost the task.
   */
  join(transaction: PipelineInputs): void {
    for (const input of this.inputs) input.progress = transaction.add(input.partition);
  }

  /** Records the transaction's progress in the state, and the state's identity with the offsets. */
  stamp(topics: StateTopics, operator: Operator, wallMs: number): void {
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

  /** After an unknown outcome the older time is safe, since it only delays a close. */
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

  /** A partition that was added to a merged source has no time yet. */
  #committedClock(): EventClock {
    const notes = this.inputs.map(({ note }) => note);
    return copyClock(notes.reduce((latest, note) => (latestOf(note) > latestOf(latest) ? note : latest)));
  }

  /** The totals can be off if an older SDK has changed entries without counting them. */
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

// A topic's waiting line: the only place where a producer's records wait before they are in a batch.
//
// Calls wait in call order until their records are prepared and the topic is known. Each record then gets its
// partition. If that has no space, the record waits in the partition's lane, and holds up no other partition.

import { ClusterError, type Failure, toFailure } from "@varve/model";
import type { DeliveryError } from "../../base/errors/errors.ts";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import { findFault, noPartition, type RecordFault } from "./list-checks.ts";
import type { OutgoingRecord } from "./outgoing-record.ts";
import type { PartitionedTopic } from "./partitioned-topic.ts";
import type { SendCall } from "./send-call.ts";
import type { BufferShare, SendLines, WaitingLine } from "./send-lines.ts";
import { skippedError, unplacedError } from "./settlement.ts";
import { ticketOf } from "./ticket.ts";

/** The records that wait for one partition, in order, each with its call. */
type Lane = Map<OutgoingRecord, SendCall>;

/** What a `post` counts as in the buffer while an async schema or codec hides its size. */
const unknownSizeBytes = 4_096;

export class SendLine implements BufferShare, WaitingLine {
  /** The buffer usage of the calls whose records have no partitions yet. */
  bytes = 0;
  readonly isStuck = false;
  readonly #topic: PartitionedTopic;
  readonly #lines: SendLines;
  /** The calls whose records have no partitions yet, in call order. Only the first may leave, unless it fails. */
  readonly #calls = new Set<SendCall>();
  /** The lane of each partition that has no space, or that the metadata does not show yet. None is empty. */
  readonly #lanes = new Map<number, Lane>();
  /** How many of `#calls` count towards `waitingSendsMax`. */
  #unbufferedCount = 0;
  /** How many records have got a partition. They do so in call order. */
  #placedCount = 0;
  /** Set while records move, since their callbacks may send again. Such a send joins `#calls`. */
  #isMoving = false;
  #isAdvanceScheduled = false;
  /** The last partition that a waiting record has taken past its share of the buffer. */
  #filled: BufferShare | undefined;

  constructor(topic: PartitionedTopic, lines: SendLines) {
    this.#topic = topic;
    this.#lines = lines;
  }

  get isEmpty(): boolean {
    return this.#calls.size === 0 && this.#lanes.size === 0;
  }

  get isDrained(): boolean {
    return this.isEmpty && this.#topic.queues.every((queue) => queue?.isDrained !== false);
  }

  /** The share that limits a record without a partition yet: that of an earlier one's full partition, or the line's. */
  get share(): BufferShare {
    return this.#filled === undefined || this.#lines.hasSpace(this.#filled) || this.#filled.isDrained
      ? this
      : this.#filled;
  }

  /**
   * Adds a call of one record. Usually that goes straight into a batch.
   * @returns the call, if it has to wait.
   * @throws {ClusterError} if the record is rejected at once. Its callback is then not called.
   */
  addOne(record: OutgoingRecord, isPost: boolean): SendCall | undefined {
    const topic = this.#topic;
    const lines = this.#lines;
    if (topic.stoppedBy !== undefined) throw skippedError(topic.name, undefined, topic.stoppedBy);
    const partition = this.#calls.size > 0 || this.#isMoving ? undefined : topic.partitionOf(record);
    if (partition !== undefined && !this.#mustWait(partition, isPost)) {
      topic.callCount += 1;
      this.#number(record);
      lines.buffer.append(topic, partition, record, lines.buffer.flushes.generation, undefined);
      lines.lastShare = topic.queues[partition];
      return undefined;
    }
    const call = lines.newCall(topic);
    call.records = [record];
    lines.lastShare = (partition === undefined ? undefined : topic.queues[partition]) ?? this.share;
    this.add(call, isPost);
    return call;
  }

  /**
   * Adds a call. One without records keeps its place until `prepared` or `fail`.
   * @throws {DeliveryError} THROTTLING_QUOTA_EXCEEDED if too many calls are waiting. No callback is called then.
   */
  add(call: SendCall, isPost: boolean): void {
    const lines = this.#lines;
    const { records } = call;
    call.isBuffered = isPost;
    if (this.#calls.size === 0 && !this.#isMoving && records !== undefined && this.#isPlaceable(call)) {
      this.#checkCapacity(call);
      this.#place(call, false);
      return;
    }
    const bytes = records?.reduce((sum, record) => sum + record.bytesBound, 0) ?? call.expectedBytes;
    call.isBuffered ||= bytes !== undefined && this.#unbufferedCount === 0 && lines.hasSpace(this, bytes);
    if (call.isBuffered) this.#charge(call, bytes ?? unknownSizeBytes);
    else if (lines.isOverLimit(false)) throw lines.overLimitError(this.#topic.name);
    else this.#unbufferedCount += 1;
    for (const record of records ?? []) record.own();
    this.#calls.add(call);
    lines.beginWait(this, call);
    if (this.#calls.size === 1) this.advance();
  }

  /** Whether the call still waits for its records to be prepared or placed. */
  has(call: SendCall): boolean {
    return this.#calls.has(call);
  }

  /** Gives a waiting call the records that its async step has prepared. */
  prepared(call: SendCall, records: readonly OutgoingRecord[]): void {
    call.records = records;
    this.#scheduleAdvance();
  }

  /** Fails those records of a call that are in no batch yet, and lets later calls proceed. */
  fail(call: SendCall, error: unknown): void {
    if (this.#calls.has(call)) this.#failCall(call, error);
    const failure = call.waits > 0 ? unplacedError(this.#topic.name, failureFrom(error)) : undefined;
    if (failure !== undefined) for (const record of call.records!) this.#failInLane(record, failure);
    this.#scheduleAdvance();
  }

  /** Gives partitions to the records of the first calls, as far as they are ready. */
  advance(): void {
    if (this.#isMoving) return;
    this.#isMoving = true;
    try {
      for (const call of this.#calls) if (!this.#leave(call)) break;
    } finally {
      this.#isMoving = false;
    }
  }

  /** Moves records from their lanes into batches, as far as their partitions have space. */
  admit(): void {
    const topic = this.#topic;
    for (const [partition, lane] of this.#lanes) {
      if (!topic.hasPartition(partition)) continue;
      for (const [record, call] of lane) {
        if (!call.isBuffered && !this.#lines.admits(topic.queues[partition])) break;
        this.#takeFromLane(record, call);
        this.#append(partition, record, call);
        this.#lines.endWait(this, call);
      }
    }
  }

  /** Continues after a metadata lookup. A partition that has not appeared in `unknownTopicMs` fails its records. */
  lookedUp(): void {
    const { name } = this.#topic;
    for (const [partition, lane] of this.#lanes) {
      for (const [record, call] of this.#topic.hasPartition(partition) ? [] : lane) {
        if (this.#lines.isPartitionMissing(call)) this.#failInLane(record, noPartition(name, partition));
        else {
          this.#lines.lookUp(name, call);
          break;
        }
      }
    }
    this.admit();
    this.advance();
  }

  /**
   * Fails what waits for the topic's metadata. A call that is still being prepared may yet create the topic, so it
   * and the calls behind it stay.
   */
  failUnplaced(failure: Failure): void {
    for (const call of [...this.#calls]) {
      if (call.records === undefined) break;
      if (this.#calls.has(call)) this.#failCall(call, unplacedError(this.#topic.name, failure));
    }
    this.#failLanes(failure, (partition) => !this.#topic.hasPartition(partition));
  }

  /** Fails the records in all lanes, because their topic is gone. */
  failPlaced(failure: Failure): void {
    this.#failLanes(failure, () => true);
  }

  failAll(error: ClusterError): void {
    this.failPlaced(error);
    for (const call of this.#calls) this.#failCall(call, unplacedError(this.#topic.name, error));
  }

  /**
   * Chooses partitions again for the records of these calls and of the lanes, in their call order, after the topic
   * has got another partition count.
   * @param only the partition whose lane is affected. By default all are.
   */
  placeAgain(evicted: readonly SendCall[], only?: number): void {
    const lanes = only === undefined ? [...this.#lanes.values()] : [this.#lanes.get(only) ?? []];
    const waiting = lanes.flatMap((lane) =>
      [...lane].map(([record, call]) => {
        this.#takeFromLane(record, call);
        return { record, call };
      }),
    );
    const all = evicted.flatMap((call) => call.records!.map((record) => ({ record, call }))).concat(waiting);
    all.sort((one, other) => one.record.ticket - other.record.ticket);
    this.#isMoving = true;
    for (const { record, call } of all) this.#placeRecord(record, call, true);
    this.#isMoving = false;
    for (const { call } of waiting) this.#lines.endWait(this, call);
    if (this.#calls.size > 0) this.#scheduleAdvance();
  }

  /**
   * Fails the calls and records that have timed out.
   * @returns the monotonic time at which the next one does.
   */
  expire(nowMs: number): number {
    const topic = this.#topic;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const call of this.#calls) {
      if (call.deadlineMs <= nowMs) this.#failCall(call, this.#lines.timeoutError(topic, call, undefined));
      else {
        nextMs = call.deadlineMs;
        break;
      }
    }
    for (const [partition, lane] of this.#lanes) {
      for (const [record, call] of lane) {
        const deadlineMs = this.#deadlineMs(partition, call);
        if (deadlineMs <= nowMs) this.#failInLane(record, this.#lines.timeoutError(topic, call, partition));
        else {
          nextMs = Math.min(nextMs, deadlineMs);
          break;
        }
      }
    }
    this.advance();
    return nextMs;
  }

  /**
   * Advances once for all the calls that one event prepares or aborts. A pass for each would take quadratic time, since
   * a `Set` skips its deleted entries one by one, and would send calls that the same signal is about to abort.
   */
  #scheduleAdvance(): void {
    if (this.#isAdvanceScheduled) return;
    this.#isAdvanceScheduled = true;
    void Promise.resolve().then(() => {
      this.#isAdvanceScheduled = false;
      this.advance();
    });
  }

  /**
   * Places or fails the first call.
   * @returns false if it has to wait.
   */
  #leave(call: SendCall): boolean {
    const topic = this.#topic;
    const { metadata } = topic;
    if (call.records === undefined) return false;
    if (topic.isStoppedAt(call.position)) {
      this.#failCall(call, skippedError(topic.name, undefined, topic.stoppedBy!));
      return true;
    }
    const fault = metadata && this.#faultOf(call, metadata);
    if (metadata === undefined || (fault !== undefined && !this.#isConfirmed(fault, call, metadata))) {
      this.#lines.lookUp(topic.name, call);
      return false;
    }
    if (fault !== undefined) {
      this.#failCall(call, unplacedError(topic.name, fault.failure), fault.index);
      return true;
    }
    try {
      this.#checkCapacity(call);
    } catch (error) {
      this.#failCall(call, error);
      return true;
    }
    this.#remove(call);
    this.#place(call, true);
    this.#lines.endWait(this, call);
    return true;
  }

  #isPlaceable(call: SendCall): boolean {
    const { metadata, stoppedBy } = this.#topic;
    return metadata !== undefined && stoppedBy === undefined && this.#faultOf(call, metadata) === undefined;
  }

  /**
   * Checks a list as a whole. A single record's error is exact without that, but with `stopOnError` no later record
   * may pass one whose partition is unknown.
   */
  #faultOf({ records }: SendCall, metadata: TopicMetadata): RecordFault | undefined {
    const { options } = this.#lines;
    if (records!.length > 1) return findFault(records!, metadata, options.clock.monotonicMs(), options);
    const partition = records![0]?.partition ?? 0;
    if (!options.stopOnError || this.#topic.hasPartition(partition)) return undefined;
    return { index: 0, failure: noPartition(metadata.name, partition) };
  }

  /** Whether a fault is final. Cached metadata may predate a new limit or partition. */
  #isConfirmed({ failure }: RecordFault, call: SendCall, { fetchedAtMs }: TopicMetadata): boolean {
    if (fetchedAtMs <= call.sinceMs) return false;
    return failure.code !== "UNKNOWN_TOPIC_OR_PARTITION" || this.#lines.isPartitionMissing(call);
  }

  /** @throws {DeliveryError} if too many calls wait, and this one would have to wait too. */
  #checkCapacity(call: SendCall): void {
    const lines = this.#lines;
    const isCounted = call.waits > 0;
    if (call.isBuffered || !lines.isOverLimit(true, isCounted)) return;
    for (const record of call.records!) {
      const partition = record.partition ?? this.#topic.partitionOf(record)!;
      if (
        this.#mustWait(partition, false) &&
        lines.isOverLimit(this.#topic.queues[partition]?.isStuck ?? false, isCounted)
      )
        throw lines.overLimitError(this.#topic.name);
    }
  }

  #mustWait(partition: number, isBuffered: boolean): boolean {
    if (this.#lanes.size > 0 && this.#lanes.has(partition)) return true;
    return !isBuffered && !this.#lines.admits(this.#topic.queues[partition]);
  }

  /** @param isOwned whether the records no longer use the caller's buffers. */
  #place(call: SendCall, isOwned: boolean): void {
    for (const record of call.records!) {
      this.#number(record);
      this.#placeRecord(record, call, isOwned);
    }
  }

  #number(record: OutgoingRecord): void {
    record.ticket = ticketOf(this.#placedCount++, record.partition !== undefined);
  }

  #placeRecord(record: OutgoingRecord, call: SendCall, isOwned: boolean): void {
    const topic = this.#topic;
    const partition = record.partition ?? topic.partitionOf(record)!;
    const isKnown = topic.hasPartition(partition);
    if (isKnown && !this.#mustWait(partition, call.isBuffered)) return this.#append(partition, record, call);
    if (!isOwned) record.own();
    if (!this.#lanes.has(partition)) this.#lanes.set(partition, new Map());
    this.#lanes.get(partition)!.set(record, call);
    record.lane = partition;
    if (call.isBuffered) this.#lines.buffer.charged(record.bytesBound);
    this.#lines.beginWait(this, call);
    if (!isKnown) this.#lines.lookUp(topic.name, call);
  }

  #append(partition: number, record: OutgoingRecord, call: SendCall): void {
    const topic = this.#topic;
    try {
      if (topic.isStoppedAt(call.position)) throw skippedError(topic.name, undefined, topic.stoppedBy!);
      this.#lines.buffer.append(topic, partition, record, call.generation, this.#deadlineMs(partition, call));
      if (!this.#lines.hasSpace(topic.queues[partition])) this.#filled = topic.queues[partition];
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      topic.stop(error, call.position);
      this.#lines.report(record, unplacedError(topic.name, error));
    }
  }

  #deadlineMs(partition: number, { deadlineMs }: SendCall): number {
    return this.#topic.queues[partition]?.extended(deadlineMs) ?? deadlineMs;
  }

  #charge(call: SendCall, bytes: number): void {
    call.chargedBytes += bytes;
    this.bytes += bytes;
    this.#lines.buffer.charged(bytes);
  }

  #remove(call: SendCall): void {
    this.#calls.delete(call);
    if (call.isBuffered) this.#charge(call, -call.chargedBytes);
    else this.#unbufferedCount -= 1;
  }

  #takeFromLane(record: OutgoingRecord, call: SendCall): void {
    const partition = record.lane!;
    record.lane = undefined;
    const lane = this.#lanes.get(partition)!;
    lane.delete(record);
    if (lane.size === 0) this.#lanes.delete(partition);
    if (call.isBuffered) this.#lines.buffer.charged(-record.bytesBound);
  }

  /** @param culprit the index of the only record that has caused the error, if there is one. */
  #failCall(call: SendCall, cause: unknown, culprit?: number): void {
    const { name } = this.#topic;
    const failure = failureFrom(cause);
    this.#remove(call);
    this.#topic.stop(failure, call.position);
    if (call.records === undefined) call.failed!(cause);
    else {
      const error = unplacedError(name, failure);
      const others: DeliveryError = culprit === undefined ? error : skippedError(name, undefined, failure, "another");
      for (const [index, record] of call.records.entries())
        this.#lines.report(record, index === culprit ? error : others);
    }
    this.#lines.endWait(this, call);
  }

  #failLanes(failure: Failure, isAffected: (partition: number) => boolean): void {
    const error = unplacedError(this.#topic.name, failure);
    for (const [partition, lane] of [...this.#lanes])
      for (const record of isAffected(partition) ? [...lane.keys()] : []) this.#failInLane(record, error);
  }

  #failInLane(record: OutgoingRecord, failure: Failure): void {
    if (record.lane === undefined) return;
    const call = this.#lanes.get(record.lane)!.get(record)!;
    this.#takeFromLane(record, call);
    this.#topic.stop(failure, call.position);
    this.#lines.report(record, unplacedError(this.#topic.name, failure));
    this.#lines.endWait(this, call);
  }
}

/** Keeps a `ClusterError` as it is, so that it becomes the records' error or its cause. */
function failureFrom(cause: unknown): Failure {
  return cause instanceof ClusterError ? cause : toFailure(cause);
}

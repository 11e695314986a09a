// The fetched records of one input partition that wait for their task.

import { invariant, type Offset, type RestoreOrigin } from "@varve/model";
import { consumerBounds } from "../../base/options/options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ConsumedBatch } from "../../log/consumer/consumed-batch.ts";
import type { Member } from "../../log/group/member.ts";
import type { OwnedPartition } from "../../log/group/owned-partition.ts";
import type { Progress } from "../../log/transaction/pipeline-inputs.ts";
import { type OffsetNote, parseNote } from "./offset-note.ts";
import type { Original } from "./origin.ts";

/**
 * The queued bytes above which a partition's fetches pause. Otherwise it could use up the fetch buffer
 * while the pipeline waits for another input's earlier records.
 */
const queuedBytesMax = 1_500_000;
/**
 * How long past `maxWaitMs` a fetch response may take. After that, the last known high watermark is
 * too old to show that the partition has no unread records.
 */
const responseMsMax = 1_000;

/** A fetched record that waits to be processed, with its event time once that is known. */
export interface QueuedRecord {
  readonly record: ConsumerRecord;
  readonly batch: ConsumedBatch;
  /**
   * The record's event time, or undefined until it has been extracted. It is `noTime` if the record
   * has no valid time, or was put back from a dead-letter topic.
   */
  timeMs: number | undefined;
  /**
   * The time that orders this record among the inputs and advances stream time. It is the record's
   * event time, or an earlier time if its producer's clock seems to run ahead.
   */
  placeMs: number | undefined;
  /**
   * The record as decoded by its topic's schema, if that was already done to read its event time. Only
   * the handler's first attempt uses it. A retry decodes the record again, since the handler may have
   * modified the value.
   */
  decoded: ConsumerRecord | undefined;
  /** For a record of the repartition topic: the input record of which it is a copy. */
  original: Original | undefined;
}

export class InputQueue {
  readonly partition: OwnedPartition;
  /** The offset that the open transaction will commit for this input partition, with its leader epoch and metadata. */
  progress: Progress | undefined;
  /** The parsed metadata of the partition's committed offset. */
  note: OffsetNote;
  /**
   * If this input's topic was restored from a backup: the topics that it descends from, oldest first. They keep
   * restored records from being counted twice. Empty if the pipeline's state does not need them.
   */
  origins: readonly RestoreOrigin[] = [];
  readonly #member: Member;
  #batches: ConsumedBatch[] = [];
  #bytes = 0;
  /** The records that have been parsed from the fetched batches, but are not yet processed. */
  #taken: QueuedRecord[] = [];
  /** The number of batches at the front of `#batches` whose records have all been read. */
  #readBatchCount = 0;
  /** The iterator over the first batch that still has unread records. */
  #records: Iterator<ConsumerRecord> | undefined;
  /**
   * Whether processing waits for another fetch. That happens when the next record's event time jumps
   * ahead, and later records must show whether its producer's clock is wrong.
   */
  #needsMore = false;
  #receivedEnd = 0;
  #response: { readonly respondedMs: number; readonly streamMs: number } | undefined;
  #isCheckingEnd = false;
  /**
   * The offset up to which this partition had been fetched when the pipeline last began to look up the end offsets
   * of its inputs. Records below it need no further lookup before they may advance stream time far.
   */
  #confirmedBelow = 0;
  /**
   * The partition's high watermark, as last looked up to check whether this input is really empty. A fetch
   * response from the monotonic time `untilMs` on overrides it, since a log can be truncated.
   */
  #checkedEnd = { offset: 0, untilMs: 0 };
  #seekCount: number;
  /**
   * The monotonic time at which fetching last resumed after a pause. A high watermark from before
   * then is out of date.
   */
  #resumedMs = Number.NEGATIVE_INFINITY;

  constructor(partition: OwnedPartition, member: Member) {
    this.partition = partition;
    this.note = parseNote(partition.startMetadata);
    this.#member = member;
    this.#seekCount = partition.seekCount;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  /**
   * Whether the pipeline must wait for a fetch from this partition, before it can tell which of its
   * inputs has the earliest next record.
   */
  get isAwaited(): boolean {
    return this.#isCheckingEnd || (this.isEmpty ? this.#isLagging : this.#needsMore && this.#isFetching);
  }

  /** Whether the partition is read without an `until` offset. */
  get isLive(): boolean {
    return this.partition.position!.end === undefined;
  }

  /**
   * For how long an empty fetch response counts as proof that the partition has no further records: `maxWaitMs`,
   * plus a margin for the next response.
   */
  get trustMs(): number {
    return (this.#member.options.maxWaitMs ?? consumerBounds.maxWaitMs.default) + responseMsMax;
  }

  /**
   * Whether the next queued record may advance stream time far, because the end offsets of the inputs that it is
   * merged with were looked up after it was fetched.
   */
  get isFirstConfirmed(): boolean {
    return this.#taken[0]!.record.offset < this.#confirmedBelow;
  }

  /**
   * Returns the stream time as it was when this partition's latest fetch response was first noticed. It shows how
   * far stream time has advanced since the partition was last known to be empty.
   * @param streamMs the current stream time, which is recorded if the response is new.
   */
  streamTimeAtResponse(streamMs: number): number {
    const { respondedMs } = this.partition.position!;
    if (this.#response?.respondedMs !== respondedMs) this.#response = { respondedMs, streamMs };
    return this.#response.streamMs;
  }

  /**
   * Suspends the processing of this input while the end offsets of the merged inputs are looked up, until
   * `finishEndCheck`. The records fetched so far will need no further lookup.
   */
  beginEndCheck(): void {
    this.#isCheckingEnd = true;
    this.#confirmedBelow = this.#receivedEnd;
  }

  /**
   * Resumes the processing of this input after the lookup of its end offset.
   * @param end the partition's high watermark, or undefined if the lookup has failed.
   */
  finishEndCheck(end: number | undefined): void {
    this.#isCheckingEnd = false;
    const untilMs = this.#member.context.ports.clock.monotonicMs() + this.trustMs;
    if (end !== undefined) this.#checkedEnd = { offset: end, untilMs };
  }

  /** Whether every record that the partition is known to have has been processed. */
  get isDrained(): boolean {
    return this.isEmpty && !this.#isLagging;
  }

  /** Whether the pipeline has an `until` option, and has processed this partition up to there. */
  get isExhausted(): boolean {
    return this.partition.position!.end !== undefined && this.isDrained;
  }

  /**
   * Whether more records will arrive soon: the partition is not paused, and has readable records that
   * are not fetched yet.
   */
  get #isFetching(): boolean {
    const { readableEnd = 0, end = readableEnd, next, isPaused } = this.partition.position!;
    return !isPaused && Math.max(next, this.#receivedEnd) < Math.min(end, readableEnd);
  }

  /**
   * Holds back the processing of this input until its next batch arrives, if the partition has more
   * records to fetch.
   * @returns false if no batch is expected, so that nothing waits.
   */
  awaitMore(): boolean {
    this.#needsMore = this.#isFetching;
    return this.#needsMore;
  }

  /**
   * Whether the log may have records that are not fetched yet, including those of open
   * transactions.
   */
  get #isLagging(): boolean {
    const { highWatermark, end, next, respondedMs } = this.partition.position!;
    const receivedEnd = Math.max(next, this.#receivedEnd);
    if (end !== undefined) return receivedEnd < end;
    if (receivedEnd < this.#checkedEnd.offset && respondedMs < this.#checkedEnd.untilMs) return true;
    const staleMs = this.#member.context.ports.clock.monotonicMs() - this.trustMs;
    return respondedMs <= Math.max(staleMs, this.#resumedMs) || receivedEnd < highWatermark!;
  }

  push(batch: ConsumedBatch): void {
    this.dropIfMoved();
    this.#needsMore = false;
    this.#batches.push(batch);
    this.#bytes += batch.byteLength;
    this.#receivedEnd = batch.nextOffset;
    if (this.#bytes > queuedBytesMax && this.#batches.length > 1) this.#member.reader.pause(this.partition.position!);
  }

  /** Discards the queued records if the consumer has been moved to another offset since they were fetched. */
  dropIfMoved(): void {
    if (this.#seekCount === this.partition.seekCount) return;
    this.#seekCount = this.partition.seekCount;
    this.#batches = [];
    this.#bytes = 0;
    this.#receivedEnd = this.#confirmedBelow = 0;
    this.#records = undefined;
    this.#taken = [];
    this.#readBatchCount = 0;
    this.#needsMore = false;
    this.#resume();
  }

  /**
   * Returns the first unprocessed record without removing it. The offset to commit moves past any
   * transaction markers and gaps before that record.
   */
  peek(): QueuedRecord | undefined {
    const first = this.peekAt(0);
    while (this.#batches[0] !== first?.batch) this.#finishBatch(this.#batches[0]!);
    return first;
  }

  /**
   * Returns the unfinished record at this index of the queue, or undefined if it is not fetched
   * yet.
   */
  peekAt(index: number): QueuedRecord | undefined {
    const taken = this.#taken;
    while (taken.length <= index && this.#readBatchCount < this.#batches.length) {
      const batch = this.#batches[this.#readBatchCount]!;
      this.#records ??= batch[Symbol.iterator]();
      const record = this.#records.next().value as ConsumerRecord | undefined;
      if (record !== undefined) {
        taken.push({ record, batch, timeMs: undefined, placeMs: undefined, decoded: undefined, original: undefined });
      } else {
        this.#records = undefined;
        this.#readBatchCount += 1;
      }
    }
    return taken[index];
  }

  /** Removes the first record from the queue, once it has been processed. */
  shift(): void {
    const { record, batch } = this.#taken.shift()!;
    const progress = this.progress!;
    progress.offset = (record.offset + 1) as Offset;
    progress.leaderEpoch = record.leaderEpoch;
    if (progress.offset === batch.nextOffset) this.#finishBatch(batch);
  }

  #finishBatch(batch: ConsumedBatch): void {
    this.progress!.offset = batch.nextOffset;
    this.progress!.leaderEpoch = batch.leaderEpoch;
    const first = this.#batches.shift();
    invariant(first === batch, "an input finishes its batches out of order");
    this.#bytes -= batch.byteLength;
    if (this.#readBatchCount > 0) this.#readBatchCount -= 1;
    else this.#records = undefined;
    if (this.#batches.length <= 1) this.#resume();
  }

  #resume(): void {
    const { position, state } = this.partition;
    if (state !== "active" || !position?.isPaused) return;
    this.#resumedMs = this.#member.context.ports.clock.monotonicMs();
    this.#member.reader.resume(position);
  }
}

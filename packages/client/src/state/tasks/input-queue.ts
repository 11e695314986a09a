// The fetched records of one input partition that wait for their task.

import type { Offset } from "@varve/model";
import { consumerBounds } from "../../base/options/options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ConsumedBatch } from "../../log/consumer/consumed-batch.ts";
import type { Member } from "../../log/group/member.ts";
import type { OwnedPartition } from "../../log/group/owned-partition.ts";
import type { Progress } from "../../log/transaction/pipeline-inputs.ts";
import { type OffsetNote, parseNote } from "./offset-note.ts";
import type { Original } from "./origin.ts";

/** With this much waiting, the partition is paused, so that it cannot starve an input that its task waits for. */
const queuedBytesMax = 1_500_000;
/** A leader that takes longer has stalled, so its last high watermark proves nothing. */
const responseMsMax = 1_000;

/** A fetched record, with what `RecordTimes` has found out about it. */
export interface QueuedRecord {
  readonly record: ConsumerRecord;
  readonly batch: ConsumedBatch;
  /** The event time, or `noTime` if the record is redriven or has no usable one. */
  timeMs: number | undefined;
  /** The time by which the record is merged and moves stream time: `timeMs`, or less if its clock is fast. */
  placeMs: number | undefined;
  /** The typed record, if it was decoded for its time and no attempt has had it yet. */
  decoded: ConsumerRecord | undefined;
  /** What a record of the repartition topic stands for. */
  original: Original | undefined;
}

export class InputQueue {
  readonly partition: OwnedPartition;
  /** In the open transaction. */
  progress: Progress | undefined;
  /** The note of the committed offset. */
  note: OffsetNote;
  readonly #member: Member;
  #batches: ConsumedBatch[] = [];
  #bytes = 0;
  /** The unfinished records that were taken from the batches. */
  #taken: QueuedRecord[] = [];
  /** The number of batches that have no record left to take, and the iterator of the next one. */
  #emptied = 0;
  #records: Iterator<ConsumerRecord> | undefined;
  /** Whether the first record cannot be placed without the next batch. */
  #needsMore = false;
  #receivedEnd = 0;
  #seekCount: number;
  /** Monotonic. What a fetch reported before the pause is out of date. */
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

  /** Whether a merge needs a record that the log may have, but that is not here yet. */
  get isAwaited(): boolean {
    return this.isEmpty ? this.#isLagging : this.#needsMore && this.#isFetching;
  }

  /** Whether every record that the leader has reported is finished. */
  get isDrained(): boolean {
    return this.isEmpty && !this.#isLagging;
  }

  /** Whether every record before the `until` position is finished. */
  get isExhausted(): boolean {
    return this.partition.position!.end !== undefined && this.isDrained;
  }

  /** Whether readable records are on their way. */
  get #isFetching(): boolean {
    const { readableEnd = 0, end = readableEnd, next, isPaused } = this.partition.position!;
    return !isPaused && Math.max(next, this.#receivedEnd) < Math.min(end, readableEnd);
  }

  /** Makes the task wait for the next batch, if one is on its way. @returns whether one is. */
  awaitMore(): boolean {
    this.#needsMore = this.#isFetching;
    return this.#needsMore;
  }

  /** The records of an open transaction count too. */
  get #isLagging(): boolean {
    const { highWatermark, end, next, respondedMs } = this.partition.position!;
    const receivedEnd = Math.max(next, this.#receivedEnd);
    if (end !== undefined) return receivedEnd < end;
    const { context, options } = this.#member;
    const staleMs =
      context.ports.clock.monotonicMs() - (options.maxWaitMs ?? consumerBounds.maxWaitMs.default) - responseMsMax;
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

  /** Drops what was fetched before a seek. */
  dropIfMoved(): void {
    if (this.#seekCount === this.partition.seekCount) return;
    this.#seekCount = this.partition.seekCount;
    this.#batches = [];
    this.#bytes = 0;
    this.#receivedEnd = 0;
    this.#records = undefined;
    this.#taken = [];
    this.#emptied = 0;
    this.#needsMore = false;
    this.#resume();
  }

  /** The first unfinished record. Moves `progress` past the markers and gaps before it. */
  peek(): QueuedRecord | undefined {
    const first = this.peekAt(0);
    while (this.#batches[0] !== first?.batch) this.#finishBatch(this.#batches[0]!);
    return first;
  }

  /** The unfinished record at this index, if it is here. */
  peekAt(index: number): QueuedRecord | undefined {
    const taken = this.#taken;
    while (taken.length <= index && this.#emptied < this.#batches.length) {
      const batch = this.#batches[this.#emptied]!;
      this.#records ??= batch[Symbol.iterator]();
      const record = this.#records.next().value as ConsumerRecord | undefined;
      if (record !== undefined) {
        taken.push({ record, batch, timeMs: undefined, placeMs: undefined, decoded: undefined, original: undefined });
      } else {
        this.#records = undefined;
        this.#emptied += 1;
      }
    }
    return taken[index];
  }

  /** Finishes the record that `peek` returned. */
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
    this.#batches.shift();
    this.#bytes -= batch.byteLength;
    if (this.#emptied > 0) this.#emptied -= 1;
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

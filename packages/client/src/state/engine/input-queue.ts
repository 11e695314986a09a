// The fetched records of one input partition that wait for their task.

import type { Offset } from "@varve/model";
import type { ConsumedBatch } from "../../consumer/consumed-batch.ts";
import type { ConsumerRecord } from "../../consumer/consumer-record.ts";
import type { Member } from "../../group/member.ts";
import type { OwnedPartition } from "../../group/owned-partition.ts";
import { consumerBounds } from "../../options/options.ts";
import type { Progress } from "../../transaction/pipeline-inputs.ts";
import { noTime } from "./event-clock.ts";

/** With this much waiting, the partition is paused, so that it cannot starve an input that its task waits for. */
const queuedBytesMax = 1_500_000;
/** A leader that takes longer has stalled, so its last high watermark proves nothing. */
const responseMsMax = 1_000;

export class InputQueue {
  readonly partition: OwnedPartition;
  /** In the open transaction. */
  progress: Progress | undefined;
  /** The event time of the first record, once a merge has asked for it. */
  firstTimeMs: number | undefined;
  /** That time of the last finished record that had one. */
  previousTimeMs: number = noTime;
  readonly #member: Member;
  #batches: ConsumedBatch[] = [];
  #bytes = 0;
  #records: Iterator<ConsumerRecord> | undefined;
  #first: ConsumerRecord | undefined;
  /** Taken from `#records` by `peekSecond`. */
  #second: ConsumerRecord | undefined;
  /** Whether `peekSecond` has found no record. */
  #lacksSecond = false;
  #receivedEnd = 0;
  #seekCount: number;
  /** Monotonic. What a fetch reported before the pause is out of date. */
  #resumedMs = Number.NEGATIVE_INFINITY;

  constructor(partition: OwnedPartition, member: Member) {
    this.partition = partition;
    this.#member = member;
    this.#seekCount = partition.seekCount;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  /** Whether a merge needs a record that the log may have, but that is not here yet. */
  get isAwaited(): boolean {
    return (this.isEmpty || (this.#lacksSecond && !this.partition.position!.isPaused)) && this.#isLagging;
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
    if (this.#lacksSecond) this.#forgetTime();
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
    this.#first = undefined;
    this.#second = undefined;
    this.previousTimeMs = noTime;
    this.#forgetTime();
    this.#resume();
  }

  /** The first unfinished record. Moves `progress` past the markers and gaps before it. */
  peek(): ConsumerRecord | undefined {
    while (this.#first === undefined && !this.isEmpty) {
      const batch = this.#batches[0]!;
      this.#records ??= batch[Symbol.iterator]();
      this.#first = this.#second ?? (this.#records.next().value as ConsumerRecord | undefined);
      this.#second = undefined;
      if (this.#first === undefined) this.#finishBatch(batch);
    }
    return this.#first;
  }

  /** The record after the one that `peek` returned, if it is here. */
  peekSecond(): ConsumerRecord | undefined {
    this.#second ??= this.#records!.next().value as ConsumerRecord | undefined;
    let second = this.#second;
    for (let at = 1; second === undefined && at < this.#batches.length; at++) [second] = this.#batches[at]!;
    this.#lacksSecond = second === undefined;
    return second;
  }

  /** Finishes the record that `peek` returned. */
  shift(): void {
    const { offset, leaderEpoch } = this.#first!;
    const progress = this.progress!;
    progress.offset = (offset + 1) as Offset;
    progress.leaderEpoch = leaderEpoch;
    this.#first = undefined;
    if (this.firstTimeMs !== undefined && this.firstTimeMs !== noTime) this.previousTimeMs = this.firstTimeMs;
    this.#forgetTime();
    if (progress.offset === this.#batches[0]!.nextOffset) this.#finishBatch(this.#batches[0]!);
  }

  #forgetTime(): void {
    this.firstTimeMs = undefined;
    this.#lacksSecond = false;
  }

  #finishBatch(batch: ConsumedBatch): void {
    this.progress!.offset = batch.nextOffset;
    this.progress!.leaderEpoch = batch.leaderEpoch;
    this.#batches.shift();
    this.#bytes -= batch.byteLength;
    this.#records = undefined;
    if (this.#batches.length <= 1) this.#resume();
  }

  #resume(): void {
    const { position, state } = this.partition;
    if (state !== "active" || !position?.isPaused) return;
    this.#resumedMs = this.#member.context.ports.clock.monotonicMs();
    this.#member.reader.resume(position);
  }
}

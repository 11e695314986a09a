// Reads, filters and paces the records of a range into a sink, and decides where each step ends.

import type { ConsumerRecord } from "@varve/client";
import { hasCode, invariant, isStepRecord } from "@varve/model";
import { type Clock, sleep, TimeSlicer } from "@varve/runtime";
import type { Progress, ReplayCounts } from "./checkpoint.ts";
import { Deliveries } from "./deliveries.ts";
import { EncodedRecords } from "./encoded-records.ts";
import { eraOf } from "./era.ts";
import { FlowRuns } from "./flow-runs.ts";
import { readByTimestamp } from "./merge.ts";
import { Pacer } from "./pacer.ts";
import { offsetCount, type TopicRange, withoutExpired } from "./range.ts";
import { type FetchedSlice, readRange, type Slice } from "./reader.ts";
import type { Replay } from "./replay.ts";
import { filterWarnings, isSelected, selectedOnly } from "./selector.ts";
import { checkSource, sourceLossError } from "./source-loss.ts";
import type { StepWriter } from "./step-writer.ts";
import type { Sink } from "./targets/target.ts";
import { orphanWarning, splitFlowWarning, stepsWarning } from "./warnings.ts";

const stepMsMax = 1_000;
const recordsPerClockRead = 16;
/**
 * How many records a replay copies between two checks of whether to yield to the event loop. Copying a record
 * costs far less than filtering it.
 */
const copiesPerClockRead = 256;
/**
 * The shortest wait of a replay with a `rate` or `speed`. Each wait writes a checkpoint, so this bounds the
 * checkpoints per second.
 */
const waitMsMin = 10;
/** The longest single wait of a replay with a `rate` or `speed`, since Node's timers overflow at 2^31 ms. */
const waitMsMax = 3_600_000;

export class CopyLoop {
  readonly #replay: Replay;
  readonly #range: TopicRange;
  readonly #steps: StepWriter;
  readonly #sink: Sink;
  readonly #clock: Clock;
  /**
   * Yields to the event loop, which a replay may share with a broker. It is shared across fetches, since a merge by
   * timestamp may deliver one record at a time.
   */
  readonly #slicer: TimeSlicer;
  readonly #pacer: Pacer | undefined;
  /** Holds the records on their way to a target that takes several at once. */
  readonly #deliveries: Deliveries | undefined;
  /** By source partition, the first offset that has not been handed to the target. */
  readonly #next: number[] = [];
  readonly #counts: ReplayCounts;
  readonly #warnings: Set<string>;
  /** Undefined if the target is not a topic. */
  #flows: FlowRuns | undefined;

  constructor(replay: Replay, start: Progress, steps: StepWriter) {
    this.#replay = replay;
    this.#range = start.range;
    this.#steps = steps;
    this.#sink = steps.sink;
    this.#clock = replay.varve.raw.ports.clock;
    this.#slicer = new TimeSlicer(this.#clock);
    this.#pacer = (replay.spec.rate ?? replay.spec.speed) === undefined ? undefined : new Pacer(replay.spec);
    this.#counts = { ...start.counts };
    this.#warnings = new Set(start.warnings);
    for (const { partition, from } of start.remaining) this.#next[partition] = from;
    const { concurrent } = this.#sink;
    const onDelivered = (record: ConsumerRecord) => this.#countWritten(record);
    this.#deliveries =
      concurrent && new Deliveries(start, { ...concurrent, sink: this.#sink, readsAhead: !this.#pacer, onDelivered });
  }

  /** Copies the rest of the range, and resolves when the target has it. */
  async run(): Promise<Progress> {
    // Freezes the range before the first record is delivered.
    await this.#steps.flush(this.#progress);
    try {
      try {
        await this.#copyRange();
      } finally {
        // The records that were read before a failed read are still delivered.
        await this.#finishDeliveries();
      }
    } finally {
      // Also after an error, so that the next run starts at the record that failed.
      await this.#steps.flush(this.#progress);
      // A checkpoint in memory keeps no records, so only an empty step can be resumed.
      if (this.#replay.held?.isInDoubt) await this.#steps.flush(this.#progress);
    }
    invariant(offsetCount(this.#remaining.partitions) === 0, "a replay finishes before the end of its range");
    return this.#progress;
  }

  get #progress(): Progress {
    const remaining = this.#remaining.partitions;
    const found = [...(this.#sink.warnings ?? []), ...filterWarnings(this.#replay)];
    const warnings = [...new Set([...this.#warnings, ...found])];
    const progress = { range: this.#range, remaining, counts: { ...this.#counts }, warnings };
    return { ...progress, ...this.#deliveries?.progress(remaining) };
  }

  get #remaining(): TopicRange {
    const range = this.#range;
    return { ...range, partitions: range.partitions.map((each) => ({ ...each, from: this.#next[each.partition]! })) };
  }

  async #copyRange(): Promise<void> {
    for (;;) {
      try {
        return await this.#copyRemaining();
      } catch (error) {
        if (!hasCode(error, "OFFSET_OUT_OF_RANGE")) throw error;
        await checkSource(this.#replay, this.#range, this.#remaining.partitions);
        if (!(await this.#skipExpired())) throw error;
      }
    }
  }

  async #finishDeliveries(): Promise<void> {
    while (this.#deliveries?.isEmpty === false) {
      await this.#deliveries.waitForOne();
      await this.#sealIfDue();
    }
  }

  async #copyRemaining(): Promise<void> {
    const replay = this.#replay;
    const reader = selectedOnly(replay, this.#range);
    this.#flows = this.#sink.addTogether && new FlowRuns();
    // A topic that has grown without growth points holds a key's old and new records in different partitions.
    // In fetch order, an old value could follow the new one into the key's partition of the target.
    const joinsKeys = this.#sink.repartitions && this.#range.partitions.length > 1;
    // A live reader of a paced replay would take one partition's records for late, after those of another.
    if (this.#pacer !== undefined || joinsKeys) {
      for await (const slice of readByTimestamp(reader, this.#remaining)) await this.#copySlice(slice);
      return;
    }
    const reusesBuffers = this.#sink.addEncoded !== undefined;
    const skipsDecoding = reusesBuffers && replay.filter === undefined && this.#range.timeRange === undefined;
    for await (const slice of readRange(reader, this.#remaining, { reusesBuffers })) {
      const isHolding = this.#flows?.startOf(slice.partition) !== undefined;
      const isCopied = skipsDecoding && !isHolding && (await this.#copyEncoded(slice));
      await this.#copySlice(isCopied ? { ...slice, records: [] } : slice);
    }
  }

  /**
   * Skips the offsets that retention has deleted, if the replay may.
   * @returns whether any were skipped.
   */
  async #skipExpired(): Promise<boolean> {
    const before = this.#remaining;
    const { partitions } = await withoutExpired(this.#replay, before, this.#replay.spec.skipExpired);
    for (const { partition, from } of partitions) this.#next[partition] = from;
    const skipped = offsetCount(before.partitions) - offsetCount(partitions);
    this.#counts.expired += skipped;
    return skipped > 0;
  }

  /**
   * Copies a fetch's records without decoding them.
   * @returns false if the rest have to be decoded.
   */
  async #copyEncoded({ partition, records, nextOffset }: FetchedSlice): Promise<boolean> {
    const [sink, counts, slicer] = [this.#sink, this.#counts, this.#slicer];
    const encoded = new EncodedRecords(this.#replay.varve, records.bytes, this.#lastEraOf(partition));
    const { reader } = encoded;
    while (encoded.next() && reader.offset < nextOffset) {
      if (reader.offset < this.#next[partition]!) continue;
      if (!sink.addEncoded!(partition, reader)) return false;
      counts.written += 1;
      counts.bytes += Math.max(0, reader.keyLength) + Math.max(0, reader.valueLength);
      this.#next[partition] = reader.offset + 1;
      if (sink.isFull) await this.#sealIfDue();
      if (counts.written % copiesPerClockRead === 0 && slicer.shouldYield) await slicer.yieldNow();
    }
    return encoded.isComplete;
  }

  #lastEraOf(partition: number): number {
    return this.#range.eras?.[partition] ?? Number.POSITIVE_INFINITY;
  }

  async #copySlice({ partition, records, nextOffset }: Slice): Promise<void> {
    const lastEra = this.#lastEraOf(partition);
    const readMs = this.#clock.monotonicMs();
    const [sink, range, slicer] = [this.#sink, this.#range, this.#slicer];
    const [flows, deliveries] = [this.#flows, this.#deliveries];
    for (const record of records) {
      if (record.offset >= nextOffset) break;
      if (record.offset < this.#next[partition]! || deliveries?.wasHandled(record)) continue;
      if (eraOf(record.leaderEpoch) > lastEra) throw sourceLossError(range.topic, partition);
      if (record.offset % recordsPerClockRead === 0 && slicer.shouldYield) await slicer.yieldNow();
      const selected = isSelected(this.#replay, range, record, readMs);
      const isWanted = selected instanceof Promise ? await selected : selected;
      if (flows?.startOf(partition) !== undefined && (!isWanted || flows.interrupts(record)))
        await this.#copyFlow(partition);
      if (!isWanted) {
        sink.noteFiltered?.(record);
        if (isStepRecord(record.headers)) this.#warnings.add(stepsWarning);
        this.#counts.filtered += 1;
        this.#next[partition] = record.offset + 1;
        continue;
      }
      if (record.headers.length > 0 && flows?.hold(record)) {
        if (flows.isComplete(partition)) await this.#copyFlow(partition);
        continue;
      }
      if (this.#pacer !== undefined) await this.#pace(this.#pacer, record);
      const delivery = (deliveries ?? sink).add(record);
      if (delivery !== undefined) await delivery;
      this.#noteTaken(record);
      if (sink.isFull || delivery !== undefined) await this.#sealIfDue();
    }
    const isHolding = flows?.startOf(partition) !== undefined;
    if (isHolding && nextOffset >= range.partitions.find((each) => each.partition === partition)!.until)
      await this.#copyFlow(partition);
    this.#next[partition] = flows?.startOf(partition) ?? nextOffset;
    await this.#sealIfDue();
  }

  /** Passes the collected jobs of a partition's flow to the target, with no wait or checkpoint between them. */
  async #copyFlow(partition: number): Promise<void> {
    const sink = this.#sink;
    const { records, hasOrphans } = this.#flows!.take(partition)!;
    if (this.#pacer !== undefined) for (const record of records) await this.#pace(this.#pacer, record);
    const isTogether = sink.addTogether!(records);
    if (hasOrphans) this.#warnings.add(orphanWarning);
    if (!isTogether) this.#warnings.add(splitFlowWarning);
    for (const record of records) {
      if (!isTogether) {
        await this.#sealIfDue();
        await sink.add(record, records[0]);
      }
      this.#noteTaken(record);
    }
    if (sink.isFull) await this.#sealIfDue();
  }

  #noteTaken(record: ConsumerRecord): void {
    const { partition, offset } = record;
    invariant(offset >= this.#next[partition]!, "a replay copies a record twice, or out of order");
    if (this.#deliveries === undefined) this.#countWritten(record);
    this.#next[partition] = offset + 1;
  }

  #countWritten({ key, value }: ConsumerRecord): void {
    this.#counts.written += 1;
    this.#counts.bytes += (key?.length ?? 0) + (value?.length ?? 0);
  }

  async #pace(pacer: Pacer, { timestamp }: ConsumerRecord): Promise<void> {
    this.#steps.dueMs = pacer.schedule(timestamp, this.#clock.monotonicMs());
    const leftMs = () => this.#steps.dueMs - this.#clock.monotonicMs();
    if (leftMs() > 0) await this.#steps.seal(this.#progress);
    while (leftMs() > 0) {
      // A record in flight may fail or finish long before the next one is due.
      const isSending = this.#deliveries?.isEmpty === false;
      const waitMs = Math.min(Math.max(leftMs(), waitMsMin), isSending ? stepMsMax : waitMsMax);
      await sleep(this.#clock, waitMs, this.#replay.signal);
      if (isSending) await this.#sealIfDue();
    }
  }

  async #sealIfDue(): Promise<void> {
    this.#replay.signal.throwIfAborted();
    if (this.#deliveries !== undefined) await this.#deliveries.throwIfFailed();
    if (this.#sink.isFull) await this.#steps.seal(this.#progress);
    // Waits for the write, which a handler that never yields to I/O would otherwise starve.
    else if (this.#clock.monotonicMs() - this.#steps.sealedMs >= stepMsMax) await this.#steps.flush(this.#progress);
  }
}

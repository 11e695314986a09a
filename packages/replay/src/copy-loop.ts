// Reads, filters and paces records into a sink, in groups called steps. Three steps overlap: one is being written to
// the target, the next is being saved as a checkpoint, and a third is being filled.

import { ClusterError, type ConsumerRecord } from "@varve/client";
import { invariant } from "@varve/model";
import { type Clock, sleep, TimeSlicer } from "@varve/runtime";
import { type Checkpoint, commitCheckpoint, type ReplayCounts, saveCheckpoint, stageCheckpoint } from "./checkpoint.ts";
import type { Directory } from "./context.ts";
import { Deliveries, type RejectedRecord, type UnsentRecords } from "./deliveries.ts";
import { EncodedRecords } from "./encoded-records.ts";
import { eraOf } from "./era.ts";
import { FlowRuns } from "./flow-runs.ts";
import { readByTimestamp } from "./merge.ts";
import { Pacer } from "./pacer.ts";
import { offsetCount, type PartitionRange, type TopicRange, withoutExpired } from "./range.ts";
import { endsOf, type FetchedSlice, readRange, type Slice } from "./reader.ts";
import { originalOf } from "./redriven.ts";
import type { Replay } from "./replay.ts";
import { isSelected } from "./selector.ts";
import { checkSource, sourceLossError } from "./source-loss.ts";
import { selectionIn } from "./summary.ts";
import type { Sink } from "./targets/target.ts";
import { compactionWarnings, orphanWarning, rejectionWarnings, splitFlowWarning } from "./warnings.ts";

export interface ReplayProgress extends Readonly<ReplayCounts> {
  /** The number of offsets in the replay's range. */
  readonly total: number;
  /** The number of offsets that the replay has yet to process. */
  readonly remaining: number;
  /** The time left, estimated from this run's average rate; undefined until that is known. */
  readonly timeLeftMs: number | undefined;
}

interface CopyOptions {
  readonly range: TopicRange;
  readonly remaining: readonly PartitionRange[];
  /** The replay's totals so far, which the loop updates in place. */
  readonly counts: ReplayCounts;
  /** The records that have been set aside, which the loop also updates in place. */
  readonly rejected: RejectedRecord[];
  readonly unsent: readonly UnsentRecords[];
  readonly sink: Sink;
  readonly directory: Directory | undefined;
  /** Aborts the replay's signal, so that a failed write interrupts reading and pacing. */
  readonly failure: AbortController;
  /** The warnings of earlier runs. */
  readonly warnings: readonly string[];
  readonly onProgress: ((progress: ReplayProgress) => void) | undefined;
}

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
  readonly #options: CopyOptions;
  readonly #clock: Clock;
  /**
   * Yields to the event loop while records are decoded. It is shared across fetches, since a merge by timestamp
   * may deliver one record at a time.
   */
  readonly #slicer: TimeSlicer;
  readonly #pacer: Pacer | undefined;
  /** Holds the records on their way to a target that takes several at once. */
  readonly #deliveries: Deliveries | undefined;
  /** By source partition, the first offset that has not been handed to the target. */
  readonly #next: number[] = [];
  readonly #startedMs: number;
  #sealedMs = 0;
  /** The monotonic time at which the next record is due, in a replay with a `rate` or `speed`. */
  #dueMs = 0;
  readonly #warnings: Set<string>;
  /**
   * Collects the jobs of each flow (a tree of dependent jobs), so that they are written in one batch. Undefined if
   * the target is not a topic.
   */
  #flows: FlowRuns | undefined;
  /**
   * Settles when the latest checkpoint is saved; `#writing` settles when its records are written to the target. A
   * failure carries over to all later checkpoints.
   */
  #saving: Promise<void> = Promise.resolve();
  #writing: Promise<void> = Promise.resolve();
  /** The checkpoint whose records are being written to the target, or have failed to be. */
  #unwritten: Checkpoint | undefined;

  constructor(replay: Replay, options: CopyOptions) {
    this.#replay = replay;
    this.#options = options;
    this.#clock = replay.varve.raw.ports.clock;
    this.#slicer = new TimeSlicer(this.#clock);
    this.#pacer = (replay.spec.rate ?? replay.spec.speed) === undefined ? undefined : new Pacer(replay.spec);
    this.#startedMs = this.#clock.monotonicMs();
    this.#warnings = new Set(options.warnings);
    for (const { partition, from } of options.remaining) this.#next[partition] = from;
    const { concurrent } = replay.target;
    const onDelivered = (record: ConsumerRecord) => this.#countWritten(record);
    this.#deliveries =
      concurrent && new Deliveries({ ...options, ...concurrent, readsAhead: !this.#pacer, onDelivered });
  }

  /**
   * Copies the rest of the replay's range to the target.
   * @returns the warnings on the copied records, with those of earlier runs.
   */
  async run(): Promise<readonly string[]> {
    // Freezes the range before the first record is delivered.
    await this.#flush();
    try {
      try {
        await this.#copyRange();
      } finally {
        // The records that were read before a failed read are still delivered.
        await this.#finishDeliveries();
      }
    } finally {
      // Also after an error, so that the next run starts at the record that failed.
      await this.#flush().catch(async (error: unknown) => {
        await this.#saveOmitted();
        throw error;
      });
    }
    invariant(endsOf(this.#remaining).size === 0, "a replay finishes before the end of its range");
    await this.#replay.target.checkWritten?.(this.#options.sink.seal(), false);
    for (const warning of await compactionWarnings(this.#replay, this.#options.range, this.#options.counts))
      this.#warnings.add(warning);
    for (const warning of (await this.#options.sink.finalWarnings?.(this.#options.range)) ?? [])
      this.#warnings.add(warning);
    for (const warning of rejectionWarnings(this.#options.range.topic, this.#options.rejected))
      this.#warnings.add(warning);
    const filterWarning = this.#replay.filter?.warning();
    if (filterWarning !== undefined) this.#warnings.add(filterWarning);
    await this.#flush(true);
    return [...this.#warnings];
  }

  get #remaining(): TopicRange {
    const { range } = this.#options;
    return { ...range, partitions: range.partitions.map((each) => ({ ...each, from: this.#next[each.partition]! })) };
  }

  async #copyRange(): Promise<void> {
    for (;;) {
      try {
        return await this.#copyRemaining();
      } catch (error) {
        const isOutOfRange = error instanceof ClusterError && error.code === "OFFSET_OUT_OF_RANGE";
        if (isOutOfRange) await checkSource(this.#replay, this.#options.range, this.#remaining.partitions);
        if (!isOutOfRange || !(await this.#skipExpired())) throw error;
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
    this.#flows = this.#options.sink.addTogether && new FlowRuns();
    // A topic that has grown without growth points holds a key's old and new records in different partitions.
    // In fetch order, an old value could follow the new one into the key's partition of the target.
    const joinsKeys = this.#options.sink.repartitions && this.#options.range.partitions.length > 1;
    // A live reader of a paced replay would take one partition's records for late, after those of another.
    if (this.#pacer !== undefined || joinsKeys) {
      for await (const slice of readByTimestamp(replay, this.#remaining)) await this.#copySlice(slice);
      return;
    }
    const reusesBuffers = this.#options.sink.addEncoded !== undefined;
    const skipsDecoding = reusesBuffers && replay.filter === undefined && this.#options.range.timeRange === undefined;
    for await (const slice of readRange(replay, this.#remaining, { reusesBuffers })) {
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
    this.#options.counts.expired += skipped;
    return skipped > 0;
  }

  /**
   * Copies a fetch's records without decoding them.
   * @returns false if the rest have to be decoded.
   */
  async #copyEncoded({ partition, records, nextOffset }: FetchedSlice): Promise<boolean> {
    const { sink, counts } = this.#options;
    const encoded = new EncodedRecords(this.#replay.varve, records.bytes, this.#lastEraOf(partition));
    const { reader } = encoded;
    const slicer = new TimeSlicer(this.#clock);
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
    return this.#options.range.eras?.[partition] ?? Number.POSITIVE_INFINITY;
  }

  async #copySlice({ partition, records, nextOffset }: Slice): Promise<void> {
    const { sink, counts, range } = this.#options;
    const lastEra = this.#lastEraOf(partition);
    const { target } = this.#replay;
    const readMs = this.#clock.monotonicMs();
    const [slicer, flows, deliveries] = [this.#slicer, this.#flows, this.#deliveries];
    for (let record of records) {
      if (record.offset >= nextOffset) break;
      if (record.offset < this.#next[partition]! || deliveries?.wasHandled(record)) continue;
      if (eraOf(record.leaderEpoch) > lastEra) throw sourceLossError(range.topic, partition);
      // A replay may share its event loop with a broker.
      if (record.offset % recordsPerClockRead === 0 && slicer.shouldYield) await slicer.yieldNow();
      const selected = isSelected(this.#replay, range, record, readMs);
      let isWanted: boolean = selected instanceof Promise ? await selected : selected;
      const original = isWanted ? originalOf(record, range.topicId) : undefined;
      if (original !== undefined) {
        if (this.#isInRange(original) && (await isSelected(this.#replay, range, original, readMs)))
          isWanted = !target.isConsumer;
        else record = sink.asOriginal?.(record) ?? record;
      }
      if (flows?.startOf(partition) !== undefined && (!isWanted || flows.interrupts(record)))
        await this.#copyFlow(partition);
      if (!isWanted) {
        sink.noteFiltered?.(record);
        counts.filtered += 1;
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

  /**
   * Passes the collected jobs of a partition's flow (a tree of dependent jobs) to the target, with no wait or
   * checkpoint between them.
   */
  async #copyFlow(partition: number): Promise<void> {
    const { sink } = this.#options;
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
    const { counts } = this.#options;
    counts.written += 1;
    counts.bytes += (key?.length ?? 0) + (value?.length ?? 0);
  }

  #isInRange({ partition, offset }: ConsumerRecord): boolean {
    const range = this.#options.range.partitions.find((each) => each.partition === partition);
    return range !== undefined && range.from <= offset && offset < range.until;
  }

  async #pace(pacer: Pacer, { timestamp }: ConsumerRecord): Promise<void> {
    this.#dueMs = pacer.schedule(timestamp, this.#clock.monotonicMs());
    const leftMs = () => this.#dueMs - this.#clock.monotonicMs();
    if (leftMs() > 0) await this.#seal();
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
    if (this.#options.sink.isFull) await this.#seal();
    // Waits for the write, which a handler that never yields to I/O would otherwise starve.
    else if (this.#clock.monotonicMs() - this.#sealedMs >= stepMsMax) await this.#flush();
  }

  /**
   * Completes the current group of records: waits for the previous checkpoint, then starts saving this one and
   * writing its records.
   */
  async #seal(isFinished = false): Promise<void> {
    await this.#saving;
    const { range, counts, rejected, sink, failure } = this.#options;
    for (const warning of sink.warnings ?? []) this.#warnings.add(warning);
    const unread = this.#remaining.partitions;
    const { remaining, unsent } = this.#deliveries?.progress(unread) ?? { remaining: unread, unsent: [] };
    const checkpoint = {
      specId: this.#replay.specId,
      selection: selectionIn(this.#replay.spec),
      targetLabel: this.#replay.target.label,
      savedAtMs: Math.floor(this.#clock.wallMs()),
      range,
      remaining,
      unsent,
      rejected: [...rejected],
      counts: { ...counts },
      isFinished,
      warnings: this.#warnings.size > 0 || isFinished ? [...this.#warnings] : undefined,
      step: sink.seal(remaining),
    };
    this.#saving = this.#save({ ...checkpoint, step: checkpoint.step.reduced ?? checkpoint.step }, this.#writing);
    this.#writing = this.#saving.then(() => this.#write(checkpoint));
    this.#writing.catch((error: unknown) => failure.abort(error));
    this.#sealedMs = this.#clock.monotonicMs();
  }

  async #flush(isFinished = false): Promise<void> {
    await this.#seal(isFinished);
    await this.#writing;
    this.#sealedMs = this.#clock.monotonicMs();
  }

  /**
   * Saves a checkpoint. Only the previous one can repeat its records, so it is replaced only once those are written
   * to the target.
   */
  async #save(checkpoint: Checkpoint, previousWrite: Promise<void>): Promise<void> {
    const { directory } = this.#options;
    if (directory === undefined) return previousWrite;
    try {
      await stageCheckpoint(this.#replay.varve, directory, checkpoint);
    } finally {
      await previousWrite;
    }
    await commitCheckpoint(directory, checkpoint);
  }

  /** Adds the omitted records to the checkpoint of a failed or aborted write, so that its resume needs no source. */
  async #saveOmitted(): Promise<void> {
    const { directory } = this.#options;
    if (directory === undefined || this.#unwritten?.step.reduced === undefined) return;
    // The reduced checkpoint stays valid if this fails, and the caller needs the write's error.
    await saveCheckpoint(this.#replay.varve, directory, this.#unwritten).catch(() => {});
  }

  async #write(checkpoint: Checkpoint): Promise<void> {
    const { sink, onProgress, range } = this.#options;
    this.#unwritten = checkpoint;
    try {
      await sink.write?.(checkpoint.step);
      this.#unwritten = undefined;
    } catch (error) {
      if (error instanceof ClusterError && error.code === "OUT_OF_ORDER_SEQUENCE_NUMBER")
        await this.#replay.target.checkWritten?.(checkpoint.step, false);
      throw error;
    }
    const remaining = offsetCount(checkpoint.remaining);
    const done = offsetCount(this.#options.remaining) - remaining;
    const nowMs = this.#clock.monotonicMs();
    const timeLeftMs =
      done === 0
        ? undefined
        : Math.round(Math.max(((nowMs - this.#startedMs) * remaining) / done, this.#dueMs - nowMs));
    onProgress?.({ ...checkpoint.counts, total: offsetCount(range.partitions), remaining, timeLeftMs });
  }
}

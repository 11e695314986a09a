// Implements `SegmentedLog` by delegating to one module per operation, and asserts that changes to
// the same end of the log never overlap.

import { InvariantError, invariant, type Offset, type ReadMemory, type TopicConfig } from "@varve/model";
import { compactIfDue, type PassHost, type PassResult } from "../compaction/pass.ts";
import type { EpochStart } from "../layout/epochs.ts";
import type { AdoptedTail, LogPosition, SyncScope, Trusted } from "../layout/position.ts";
import type { CommittedReadResult, EpochEnd, ProducerState, ReadResult } from "../log.ts";
import type { OffsetRange } from "../log-repair.ts";
import type { ExportedSegment } from "../log-tiering.ts";
import type { ProducerCheck } from "../producers/producers.ts";
import { corruptOffsets, type RepairHost, repairLog } from "../repair/repair.ts";
import { readCommitted } from "../segments/committed/read-committed.ts";
import { adoptTail } from "../segments/lifecycle/adopt.ts";
import { closeLog, dropLog } from "../segments/lifecycle/close.ts";
import { createLog, openLog, type PendingDirectory } from "../segments/lifecycle/open.ts";
import { findByTime } from "../segments/reading/find-by-time.ts";
import { isOnDiskOnly, readFromMemory, readStored } from "../segments/reading/read.ts";
import { type ScrubStep, scrubStep } from "../segments/reading/scrub.ts";
import type { CleanerState } from "../segments/state/cleaner-state.ts";
import type { SegmentContext } from "../segments/state/context.ts";
import type { CorruptRange } from "../segments/state/corrupt-ranges.ts";
import type { LogSide, LogState } from "../segments/state/state.ts";
import { syncLog } from "../segments/syncing/sync.ts";
import { exportWriteTimes, importWriteTimes, lastWriteMs, saveWriteTimes } from "../segments/syncing/write-times.ts";
import { producersAt } from "../segments/tiering/producers-at.ts";
import {
  closedBytesFrom,
  epochsBetween,
  exportSegment,
  isDueForUpload,
  lacksProducerState,
  seedProducers,
} from "../segments/tiering/tiering.ts";
import { appendStamped } from "../segments/writing/append.ts";
import {
  blocksRetention,
  deleteBelowStart,
  expiredEnd,
  hasExpired,
  retentionStart,
} from "../segments/writing/retention.ts";
import { mustRoll, roll } from "../segments/writing/roll.ts";
import { resetLog, truncatedEnd, truncateLog } from "../segments/writing/truncate.ts";
import type { SegmentedLog } from "./segmented-log.ts";

class DiskSegmentedLog implements SegmentedLog {
  readonly #state: LogState;

  constructor(state: LogState) {
    this.#state = state;
  }

  get directory(): string {
    return this.#state.directory;
  }
  get logStart(): Offset {
    return this.#state.logStart;
  }
  get logEnd(): Offset {
    return this.#state.active.end;
  }
  get activeBase(): Offset {
    return this.#state.active.base;
  }
  get activeBytes(): number {
    return this.#state.active.bytes;
  }
  get position(): LogPosition {
    return this.#state.position;
  }
  get segmentCount(): number {
    return this.#state.closed.length + 1;
  }

  get oldestSegment(): { readonly end: Offset; readonly bytes: number } {
    const { closed, active, logStart } = this.#state;
    const { end, bytes } = closed.find((segment) => segment.end > logStart) ?? active;
    return { end, bytes };
  }
  get byteLength(): number {
    return this.#state.closedBytes + this.#state.active.bytes;
  }
  get latestEpoch(): { readonly epoch: number; readonly startOffset: Offset } | undefined {
    return this.#state.epochs.latest;
  }
  get isDirty(): boolean {
    return this.#state.isDirty;
  }
  get dirtyBytes(): number {
    return this.#state.unsynced.contentBytes;
  }
  get sealedFiles(): number {
    return this.#state.unsynced.sealed.length;
  }
  get hasResidue(): boolean {
    return this.#state.residue !== undefined;
  }
  get hasExpired(): boolean {
    return hasExpired(this.#state);
  }
  get blocksRetention(): boolean {
    return blocksRetention(this.#state);
  }
  get corruptRanges(): readonly CorruptRange[] {
    return this.#state.corruption.ranges;
  }
  get corruptOffsets(): readonly OffsetRange[] {
    return corruptOffsets(this.#state);
  }
  get cleaner(): CleanerState {
    return this.#state.cleaner;
  }
  get isCorrupt(): boolean {
    return this.#state.isCorrupt;
  }
  get lacksProducerState(): boolean {
    return lacksProducerState(this.#state);
  }

  configure(config: TopicConfig): void {
    this.#state.config = config;
  }

  checkWritable(bytes: number, hasFrame: boolean): true | Promise<void> {
    const { file, context } = this.#state;
    if (file.isOpen) return true;
    // Reopening a file whose sync has failed reports that failure.
    const mayDefer = hasFrame && !file.hasFailed;
    return (mayDefer && context.deferral.admitAppend(file.path, bytes)) || file.reopen();
  }

  async rewriteLength(): Promise<void> {
    const { unsynced, file, active } = this.#state;
    if (unsynced.active) await file.truncate(active.bytes);
  }

  mustRoll(batchBytes: number, nowMs: number): boolean {
    return mustRoll(this.#state, batchBytes, nowMs);
  }

  checkProducer(batch: Uint8Array, nowMs: number): ProducerCheck {
    const { producers, context, config, epochs, isPromoted } = this.#state;
    const keepsTimestamps = config["message.timestamp.type"] === "CreateTime";
    const epoch = config["mirror.promoted.epoch"];
    const promotion = isPromoted ? { epoch, startOffset: epochs.startOf(epoch) } : undefined;
    return producers.check(batch, nowMs, context.producerExpiryMs, keepsTimestamps, promotion);
  }

  appendStamped(batches: Uint8Array, hasFrame = false): void {
    this.#assertNotChanging("end");
    appendStamped(this.#state, batches, hasFrame);
  }

  read(from: Offset, bytesMax: number, below: Offset, memory?: ReadMemory): ReadResult | Promise<ReadResult> {
    const state = this.#state;
    return (
      readFromMemory(state, from, bytesMax, below, memory) ??
      state.swapLock.read(() => readStored(state, from, bytesMax, below, memory))
    );
  }

  readCommitted(
    from: Offset,
    bytesMax: number,
    below: Offset,
    memory?: ReadMemory,
  ): CommittedReadResult | Promise<CommittedReadResult> {
    return readCommitted(this.#state, from, bytesMax, below, memory);
  }

  readStored(from: Offset, bytesMax: number, below: Offset): Promise<ReadResult> {
    return this.#state.swapLock.read(() => readStored(this.#state, from, bytesMax, below));
  }

  isOnDiskOnly(from: Offset): boolean {
    return isOnDiskOnly(this.#state, from);
  }

  findByTime(timestampMs: number, below: Offset, from?: Offset): Promise<ReadResult | undefined> {
    return this.#state.swapLock.read(() => findByTime(this.#state, timestampMs, below, from));
  }

  producers(): Iterable<ProducerState> {
    return this.#state.producers.all();
  }

  producer(id: number): ProducerState | undefined {
    return this.#state.producers.get(id);
  }

  openTransactions(): Iterable<ProducerState> {
    const { producers } = this.#state;
    return Array.from(producers.transactions.openProducerIds(), (id) => producers.get(id)!);
  }

  lastStableOffset(highWatermark: Offset): Offset {
    return this.#state.lastStableOffset(highWatermark);
  }

  recordsEnd(highWatermark: Offset): Offset {
    return this.#state.producers.transactions.recordsEnd(highWatermark) as Offset;
  }

  noteHighWatermark(highWatermark: Offset): void {
    this.#state.producers.transactions.noteHighWatermark(highWatermark);
  }

  epochAt(offset: Offset): number | undefined {
    return offset < this.logStart ? undefined : this.#state.epochs.at(offset);
  }

  endOfEpoch(epoch: number): EpochEnd | undefined {
    return this.#state.epochs.endOf(epoch, this.#state.active.end);
  }

  truncatedEnd(end: Offset): Promise<Offset> {
    return truncatedEnd(this.#state, end);
  }

  sync(scope?: SyncScope): Promise<LogPosition> {
    return syncLog(this.#state, scope);
  }

  retentionStart(nowMs: number, highWatermark: Offset, keepFrom?: Offset): Promise<Offset | undefined> {
    return retentionStart(this.#state, nowMs, highWatermark, keepFrom);
  }

  saveWriteTimes(): Promise<void> {
    return saveWriteTimes(this.#state);
  }

  async lastWriteMs(): Promise<number | undefined> {
    const { active, closed } = this.#state;
    const last = active.bytes > 0 ? active.closed() : closed.at(-1);
    return last && lastWriteMs(this.#state, last);
  }

  exportWriteTimes(from: Offset): Promise<Uint8Array | undefined> {
    return exportWriteTimes(this.#state, from);
  }

  importWriteTimes(bytes: Uint8Array): readonly Offset[] {
    return importWriteTimes(this.#state, bytes);
  }

  scrubStep(bytesMax: number): Promise<ScrubStep> {
    return this.#state.swapLock.read(() => scrubStep(this.#state, bytesMax));
  }

  compact(host: PassHost): Promise<PassResult | undefined> {
    return compactIfDue(this.#state, host);
  }

  repair(host: RepairHost): Promise<void> {
    return repairLog(this.#state, host);
  }

  expireProducers(nowMs: number): number {
    return this.#state.producers.expire(nowMs, this.#state.context.producerExpiryMs);
  }

  exportSegment(from: Offset, below: Offset): Promise<ExportedSegment | undefined> {
    return this.#state.swapLock.read(() => exportSegment(this.#state, from, below));
  }

  producersAt(offset: Offset): Promise<Uint8Array | undefined> {
    return this.#state.swapLock.read(() => producersAt(this.#state, offset));
  }

  epochsBetween(from: Offset, below: Offset): readonly EpochStart[] {
    return epochsBetween(this.#state, from, below);
  }

  expiredEnd(nowMs: number, below: Offset, keepFrom: Offset): Promise<Offset | undefined> {
    return expiredEnd(this.#state, nowMs, below, keepFrom);
  }

  closedBytesFrom(offset: Offset): number {
    return closedBytesFrom(this.#state, offset);
  }

  isDueForUpload(nowMs: number): boolean {
    return isDueForUpload(this.#state, nowMs);
  }

  raiseStart(start: Offset): void {
    const state = this.#state;
    if (start <= state.logStart) return;
    invariant(
      start <= state.active.end,
      `${state.directory}: the log start ${start} is beyond the log end ${state.active.end}`,
    );
    state.logStart = start;
    if (state.epochs.raiseStart(start)) state.unsynced.epochs = true;
    state.corruption.keepWithin(start, state.active.end);
  }

  roll(): Promise<void> {
    return this.#changeFiles(() => roll(this.#state), ["end"]);
  }
  truncate(end: Offset): Promise<Offset> {
    return this.#changeFiles(() => truncateLog(this.#state, end));
  }
  reset(start: Offset): Promise<void> {
    return this.#changeFiles(() => resetLog(this.#state, start));
  }
  seedProducers(snapshot: Uint8Array | undefined): Promise<void> {
    return this.#changeFiles(() => seedProducers(this.#state, snapshot));
  }
  deleteBelowStart(): Promise<number> {
    return this.#change(() => deleteBelowStart(this.#state), ["start"]);
  }
  adoptTail(): Promise<AdoptedTail> {
    return this.#change(() => adoptTail(this.#state));
  }
  close(): Promise<void> {
    return this.#changeFiles(() => closeLog(this.#state));
  }
  drop(dispose?: (directory: string) => Promise<void>): Promise<void> {
    return this.#change(() => dropLog(this.#state, dispose));
  }

  /** Runs a change to the log's files, after creating its directory and writing its appends if those were postponed. */
  #changeFiles<Value>(run: () => Promise<Value>, sides?: readonly LogSide[]): Promise<Value> {
    const { file } = this.#state;
    return this.#change(file.isDeferred ? () => file.flush().then(run) : run, sides);
  }

  async #change<Value>(run: () => Promise<Value>, sides: readonly LogSide[] = ["start", "end"]): Promise<Value> {
    const { changing } = this.#state;
    for (const side of sides) this.#assertNotChanging(side);
    for (const side of sides) changing.add(side);
    try {
      return await run();
    } finally {
      for (const side of sides) changing.delete(side);
    }
  }

  #assertNotChanging(side: LogSide): void {
    if (this.#state.changing.has(side))
      throw new InvariantError(`${this.#state.directory}: concurrent changes to the log ${side}`);
  }
}

/**
 * Creates an empty log, without syncing.
 * @throws {DiskError} exists.
 */
export async function createSegmentedLog(
  context: SegmentContext,
  directory: string,
  config: TopicConfig,
  logStart: Offset,
  pending: PendingDirectory = {},
): Promise<SegmentedLog> {
  return new DiskSegmentedLog(await createLog(context, directory, config, logStart, pending));
}

/**
 * Opens an existing log up to the end of the part that is known to be intact (`trusted`), scanning only from the
 * newest snapshot. If more data follows (`hasResidue`), call `adoptTail` or `truncate(logEnd)` before appending. A
 * log without segments starts at `logStart`.
 * @throws {DiskError} not-found if the directory is missing.
 */
export async function openSegmentedLog(
  context: SegmentContext,
  directory: string,
  config: TopicConfig,
  trusted: Trusted,
  logStart: Offset,
): Promise<SegmentedLog> {
  return new DiskSegmentedLog(await openLog(context, directory, config, trusted, logStart));
}

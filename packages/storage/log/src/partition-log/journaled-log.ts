// Implements `PartitionLog` on segments and the shared journal, ordering the writes to both so that
// a crash at any point is recoverable.

import {
  type Failure,
  type Offset,
  type PartitionId,
  partitionKey,
  type ReadMemory,
  type TopicConfig,
} from "@varve/model";
import { DiskError } from "@varve/runtime";
import type { PassResources, PassResult } from "../compaction/pass.ts";
import { isCompacted } from "../compaction/plan.ts";
import { Pins } from "../io/pins.ts";
import { JournalPartition } from "../journal/journal-partition.ts";
import type { KeyIndex } from "../keys/key-index.ts";
import type {
  AppendResult,
  CleaningProgress,
  CommittedReadResult,
  EpochEnd,
  PartitionLog,
  ProducerState,
  ReadResult,
  ReplicaCleaning,
  WriteClass,
} from "../log.ts";
import type { OffsetRange, RepairSource } from "../log-repair.ts";
import type { ExpiryGate } from "../log-store.ts";
import type { LogTiering } from "../log-tiering.ts";
import type { ScrubStep, SegmentedLog } from "../segmented-log/segmented-log.ts";
import { JournalView } from "./journal-view.ts";
import { JournaledTiering } from "./journaled-tiering.ts";
import { LogAppender } from "./log-appender.ts";
import { ignoreClusterError, LogChanges } from "./log-changes.ts";
import { LogRetention } from "./log-retention.ts";
import { LogRewrites } from "./log-rewrites.ts";
import type { JournaledLogOptions, OpenedLog } from "./options.ts";
import { PendingReads } from "./pending-reads.ts";
import { SegmentRoller } from "./segment-roller.ts";
import { Truncator } from "./truncator.ts";

export class JournaledLog implements PartitionLog {
  readonly id: PartitionId;
  readonly partition: JournalPartition;
  readonly segments: SegmentedLog;
  keys: KeyIndex | undefined;
  readonly #options: JournaledLogOptions;
  #config: TopicConfig;
  #highWatermark = 0 as Offset;
  #listener: (() => void) | undefined;
  readonly #changes: LogChanges;
  readonly #retention: LogRetention;
  readonly #rewrites: LogRewrites;
  readonly #truncator: Truncator;
  readonly #roller: SegmentRoller;
  readonly #pins = new Pins();
  readonly #reads: PendingReads;
  readonly #appender: LogAppender;
  #tiering: LogTiering | undefined;
  /** Settles once the key indexes that this log has had are closed. */
  #keysClosed: Promise<unknown> | undefined;

  constructor({ id, segments, config, recoveryPoint, start }: OpenedLog, options: JournaledLogOptions) {
    this.id = id;
    this.segments = segments;
    this.#options = options;
    this.#config = config;
    this.#reads = new PendingReads(options.clock);
    const journalView = new JournalView(
      segments,
      (scope) => this.#pins.hold(() => this.#truncator.whenSettled(() => segments.sync(scope))),
      () => this.#listener?.(),
    );
    this.partition = new JournalPartition(id, journalView, config.durability === "fsync", recoveryPoint, start);
    this.#truncator = new Truncator(options.journal, this.partition, () => {
      // A reset can move the log end below the high watermark.
      this.#highWatermark = Math.min(this.#highWatermark, segments.logEnd) as Offset;
      this.keys?.truncated();
    });
    this.#changes = new LogChanges(id, options, this.#truncator);
    this.#roller = new SegmentRoller(segments, options.journal, this.partition, this.#changes);
    const parts = {
      segments,
      journal: options.journal,
      partition: this.partition,
      changes: this.#changes,
      highWatermark: () => this.#highWatermark,
      roll: () => this.#roller.rollIdle(),
    };
    this.#appender = new LogAppender({ ...parts, roller: this.#roller, config }, options);
    this.#retention = new LogRetention(parts);
    this.#rewrites = new LogRewrites({
      ...parts,
      pins: this.#pins,
      truncator: this.#truncator,
      repairFreeBytesMin: options.repairFreeBytesMin,
      onCompacted: () => {
        this.keys?.tidy();
        this.#listener?.();
      },
    });
    this.#configureKeys(config["key.index"]);
  }

  get logStart(): Offset {
    return this.segments.logStart;
  }

  get logEnd(): Offset {
    return this.segments.logEnd;
  }

  get durableEnd(): Offset {
    return this.partition.durableEnd;
  }

  get isJournaled(): boolean {
    return this.partition.isJournaled;
  }

  get byteLength(): number {
    return this.segments.byteLength;
  }

  get latestEpoch(): { readonly epoch: number; readonly startOffset: Offset } | undefined {
    return this.segments.latestEpoch;
  }

  get isCorrupt(): boolean {
    return this.segments.isCorrupt;
  }

  get corruptOffsets(): readonly OffsetRange[] {
    return this.segments.corruptOffsets;
  }

  get oldestSegment(): { readonly end: Offset; readonly bytes: number } {
    return this.segments.oldestSegment;
  }

  get segmentCount(): number {
    return this.segments.segmentCount;
  }

  wouldRoll(batchBytes: number): boolean {
    return this.segments.mustRoll(batchBytes, this.#options.clock.wallMs());
  }

  get isStalled(): boolean {
    return this.#changes.blockedBy !== undefined || !this.#changes.locks.end.isFree || this.#reads.areStalled;
  }

  /** Whether the log is stalled or has disk reads pending, and so must still be watched for a stall. */
  get isBusy(): boolean {
    return this.isStalled || !this.#reads.isIdle;
  }

  get offline(): Failure | undefined {
    return this.#changes.offline;
  }

  checkCapacity(batchBytes: number): true | Promise<void> {
    return this.#appender.checkCapacity(batchBytes);
  }

  appendAsLeader(batch: Uint8Array, leaderEpoch: number, nowMs: number, writeClass: WriteClass = "user"): AppendResult {
    const result = this.#appender.appendAsLeader(batch, leaderEpoch, nowMs, writeClass);
    if (result.kind === "appended") this.keys?.appended(batch, result.baseOffset);
    return result;
  }

  isNewBatch(batch: Uint8Array): boolean {
    return this.#appender.isNewBatch(batch);
  }

  appendAsFollower(received: Uint8Array, writeClass: WriteClass = "user"): void {
    const formerEnd = this.logEnd;
    this.#appender.appendAsFollower(received, writeClass);
    this.keys?.appended(received, formerEnd);
  }

  read(from: Offset, bytesMax: number, below: Offset, memory?: ReadMemory): ReadResult | Promise<ReadResult> {
    return this.#rejectStalled(from) ?? this.#track(this.segments.read(from, bytesMax, below, memory));
  }

  readCommitted(
    from: Offset,
    bytesMax: number,
    below: Offset,
    memory?: ReadMemory,
  ): CommittedReadResult | Promise<CommittedReadResult> {
    return this.#rejectStalled(from) ?? this.#track(this.segments.readCommitted(from, bytesMax, below, memory));
  }

  async readStored(from: Offset, bytesMax: number, below: Offset): Promise<ReadResult> {
    this.#changes.checkOnline();
    return this.#pins.hold(() => this.#reads.serialize(() => this.segments.readStored(from, bytesMax, below)));
  }

  isOnDiskOnly(from: Offset): boolean {
    return this.segments.isOnDiskOnly(from);
  }

  findByTime(timestampMs: number, below: Offset, from?: Offset): Promise<ReadResult | undefined> {
    this.#changes.checkOnline();
    return this.#pins.hold(() => this.#reads.serialize(() => this.segments.findByTime(timestampMs, below, from)));
  }

  producers(): Iterable<ProducerState> {
    return this.segments.producers();
  }

  producer(id: number): ProducerState | undefined {
    return this.segments.producer(id);
  }

  openTransactions(): Iterable<ProducerState> {
    return this.segments.openTransactions();
  }

  lastStableOffset(highWatermark: Offset): Offset {
    return this.segments.lastStableOffset(highWatermark);
  }

  recordsEnd(highWatermark: Offset): Offset {
    return this.segments.recordsEnd(highWatermark);
  }

  endOfEpoch(epoch: number): EpochEnd | undefined {
    return this.segments.endOfEpoch(epoch);
  }

  epochAt(offset: Offset): number | undefined {
    return this.segments.epochAt(offset);
  }

  truncateTo(end: Offset, leaderEpoch: number): Promise<void> {
    return this.#changes.exclusive(async () => {
      if (end >= this.segments.logEnd) return;
      const newEnd = await this.segments.truncatedEnd(end);
      // The log start may lie inside a batch, so truncating to it is a reset.
      if (newEnd <= this.segments.logStart) return this.#reset(newEnd);
      const { sealedOffset, targetOffset } = this.segments.cleaner;
      if (newEnd < Math.max(sealedOffset, targetOffset)) return this.#reset(this.segments.logStart);
      const { journal } = this.#options;
      // Without append frames to replay, recovery would keep only what a recovery point covers.
      if (!this.partition.writesFrames) await journal.saveRecoveryPoint(this.partition);
      // Journal first, or a crash could leave the segment shorter than its recovery point.
      await journal.control(this.partition, { kind: "truncate", end: newEnd, leaderEpoch });
      await this.#truncator.apply(() => this.segments.truncate(newEnd));
    });
  }

  resetTo(start: Offset): Promise<void> {
    return this.#changes.exclusive(() => this.#reset(start));
  }

  raiseLogStart(start: Offset): Promise<void> {
    return this.#retention.raiseLogStart(start);
  }

  sync(): Promise<void> {
    // After a truncation, an fsync alone does not advance the durable end.
    return this.#changes.atStart(() => this.#options.journal.saveRecoveryPoint(this.partition));
  }

  noteHighWatermark(highWatermark: Offset): void {
    if (highWatermark > this.#highWatermark) this.#highWatermark = highWatermark;
    this.segments.noteHighWatermark(highWatermark);
    this.segments.cleaner.followReplicas(this.#highWatermark);
  }

  async lastWriteMs(): Promise<number | undefined> {
    const timeMs = await this.#ifReadable(() => this.segments.lastWriteMs());
    return timeMs && Math.ceil(Math.min(timeMs, this.#appender.appendedMs));
  }

  exportWriteTimes(from: Offset): Promise<Uint8Array | undefined> {
    return this.#ifReadable(() => this.segments.exportWriteTimes(from));
  }

  async #ifReadable<T>(read: () => Promise<T>): Promise<T | undefined> {
    if (this.offline !== undefined) return undefined;
    try {
      return await this.#pins.hold(read);
    } catch (error) {
      if (error instanceof DiskError) return undefined;
      throw error;
    }
  }

  importWriteTimes(bytes: Uint8Array): readonly Offset[] {
    const ends = this.segments.importWriteTimes(bytes);
    void ignoreClusterError(this.#changes.atStart(() => this.segments.saveWriteTimes()));
    return ends;
  }

  get tiering(): LogTiering {
    this.#tiering ??= new JournaledTiering({
      segments: this.segments,
      journal: this.#options.journal,
      partition: this.partition,
      changes: this.#changes,
      clock: this.#options.clock,
      pins: this.#pins,
      roll: () => this.#roller.rollIdle(),
    });
    return this.#tiering;
  }

  get cleaning(): CleaningProgress {
    return this.segments.cleaner;
  }

  noteReplicaCleaning(replicas: ReplicaCleaning | undefined): void {
    this.segments.cleaner.replicas = replicas;
    this.segments.cleaner.followReplicas(this.#highWatermark);
  }

  adviseCompaction(shouldCompact: (() => boolean) | undefined): void {
    this.segments.cleaner.shouldCompact = shouldCompact;
  }

  onDurable(listener: (() => void) | undefined): void {
    this.#listener = listener;
  }

  async configure(config: TopicConfig): Promise<void> {
    this.#config = config;
    this.#appender.config = config;
    this.segments.configure(config);
    this.#configureKeys(config["key.index"]);
    const isJournaled = config.durability === "fsync";
    if (isJournaled === this.partition.isJournaled) return;
    await this.#changes.exclusive(async () => {
      if (isJournaled === this.partition.isJournaled) return;
      await this.#options.journal.saveRecoveryPoint(this.partition);
      this.partition.isJournaled = isJournaled;
      this.partition.isDirect = false;
    });
  }

  /** Deletes old segments by age and size. @returns how many. */
  retain(nowMs: number, gate?: ExpiryGate): Promise<number> {
    this.keys?.tidy();
    // The leader of a tiered partition asks the gate itself, about the remote segments.
    return this.#retention.retain(nowMs, this.#config["remote.storage.enable"] ? undefined : gate);
  }

  /** Whether the log may be due for compaction, so that `compact` is worth calling. */
  get isCleanable(): boolean {
    return (
      this.#changes.offline === undefined &&
      (isCompacted(this.#config) || this.cleaning.cleanedOffset < this.cleaning.targetOffset)
    );
  }

  /** Runs one compaction pass if one is due. See `SegmentedLog.compact`. */
  compact(resources: PassResources): Promise<PassResult | undefined> {
    return this.#rewrites.compact(resources);
  }

  repair(sources: readonly RepairSource[]): Promise<void> {
    return this.#rewrites.repair(sources);
  }

  /** Checks about `bytesMax` more bytes of the log for corruption. */
  scrub(bytesMax: number): Promise<ScrubStep> {
    return this.#pins.hold(() => this.segments.scrubStep(bytesMax));
  }

  /** Whether a transient disk error is blocking appends. */
  get isBlocked(): boolean {
    return this.#changes.blockedBy !== undefined;
  }

  /** Makes all further appends and reads fail with `failure`. */
  takeOffline(failure: Failure): void {
    this.#changes.offline = failure;
    void this.#closeKeys();
  }

  /** Cleans up after a transient disk error and, if that succeeds, accepts appends again. */
  async resumeWrites(): Promise<void> {
    if (this.#changes.blockedBy === undefined || this.#changes.offline !== undefined) return;
    await ignoreClusterError(
      this.#changes.exclusive(async () => {
        await this.segments.truncate(this.segments.logEnd);
        this.#changes.blockedBy = undefined;
      }),
    );
  }

  /** Waits for queued changes, then takes the log offline. */
  async quiesce(): Promise<void> {
    try {
      await this.#changes.exclusive(async () => {
        if (this.#changes.blockedBy !== undefined) await this.segments.truncate(this.segments.logEnd);
        this.#changes.offline = {
          code: "BROKER_NOT_AVAILABLE",
          message: `${partitionKey(this.id)}: the broker is shutting down`,
        };
      });
    } finally {
      await this.#closeKeys();
    }
  }

  /** Syncs and closes the segments. Call `quiesce` first. */
  async close(): Promise<void> {
    this.#appender.close();
    await this.#closeKeys();
    await this.#pins.released();
    await this.segments.close();
  }

  /**
   * Deletes the log; can be retried.
   * @param markIncomplete called once the journal has durably recorded the deletion, before the files are deleted.
   */
  drop(markIncomplete: () => Promise<void>): Promise<void> {
    const remove = async () => {
      if (this.partition.drop === undefined) await this.#options.journal.control(this.partition, { kind: "drop" });
      this.#changes.offline = {
        code: "UNKNOWN_TOPIC_ID",
        message: `${partitionKey(this.id)}: the partition was deleted`,
      };
      this.#listener?.();
      await this.#closeKeys();
      await this.#pins.released();
      await markIncomplete();
      await this.segments.drop();
    };
    return this.#changes.locks.both(() =>
      this.partition.drop === undefined
        ? this.#changes.withBothLocksHeld(remove)
        : this.#changes.handleDiskErrors(remove),
    );
  }

  #configureKeys(isIndexed: boolean): void {
    if (!isIndexed) return void this.#closeKeys(true);
    const settledEnd = () => Math.min(this.#highWatermark, this.durableEnd);
    if (this.offline === undefined) this.keys ??= this.#options.keyIndexes.open(this, settledEnd, this.#keysClosed);
  }

  #closeKeys(deletesFiles?: boolean): Promise<unknown> | undefined {
    if (this.keys !== undefined) this.#keysClosed = this.#options.keyIndexes.close(this.keys, deletesFiles);
    this.keys = undefined;
    return this.#keysClosed;
  }

  #rejectStalled(from: Offset): Promise<never> | undefined {
    this.#changes.checkOnline();
    return this.#reads.areStalled && this.segments.isOnDiskOnly(from) ? this.#reads.reject(this.id) : undefined;
  }

  #track<Result extends ReadResult>(result: Result | Promise<Result>): Result | Promise<Result> {
    if (!(result instanceof Promise)) return result;
    if (this.#reads.isIdle) this.#options.onBusy(this.id);
    return this.#pins.hold(() => this.#reads.track(result));
  }

  async #reset(start: Offset): Promise<void> {
    const { journal } = this.#options;
    // No sync can cover these frames during the reset, whose own frame may be waiting for their file.
    if (this.partition.isDirect && this.partition.hasLiveFrames) await journal.saveRecoveryPoint(this.partition);
    await journal.control(this.partition, { kind: "reset", start });
    await this.#truncator.apply(() => this.segments.reset(start));
  }
}

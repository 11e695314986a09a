// The redo log shared by all partitions of a broker. Wires together the ring, the committers, the
// flusher and the eraser. An entry of the journal is a *frame*, and its sequence number is its *LSN*.
// Design: docs/formats/journal.md.

import type { Compression, Failure, Generation, Offset, PartitionId } from "@varve/model";
import type { Clock, Disk, DiskError, Logger, Metrics, Timer } from "@varve/runtime";
import type { JournalTuning } from "../journal-tuning.ts";
import type { CommitTotals } from "../log-store.ts";
import { CommitPacer } from "./commit-pacer.ts";
import { Committer } from "./committer.ts";
import type { Control } from "./committer-options.ts";
import { DirectCommitter } from "./direct-committer.ts";
import { DiskProbe } from "./disk-probe.ts";
import { Eraser } from "./eraser.ts";
import { Flusher } from "./flusher.ts";
import { commitAlignmentBytes, partitionBytes } from "./frame.ts";
import { journalMetrics } from "./journal-metrics.ts";
import { isNewer, type JournalPartition } from "./journal-partition.ts";
import { Ring } from "./ring.ts";
import { StallDetector } from "./stall-detector.ts";

export interface JournalPorts {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly compression: Compression;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface JournalOptions {
  readonly files: number;
  readonly fileBytes: number;
  readonly waitingBytesMax: number;
  readonly diskFreeBytesMin: number;
  readonly logCount: () => number;
  readonly tuning: JournalTuning;
  readonly generation: Generation;
  /** The sequence number (LSN) of the first journal frame that this process writes. */
  readonly nextLsn: number;
  /**
   * Durably saves a checkpoint: the lowest journal sequence number that recovery needs, which `floorLsn` returns,
   * and each partition's synced position and log start at the moment of that call.
   */
  readonly saveCheckpoint: (floorLsn: () => number) => Promise<void>;
  /** Called when a write has hit a transient disk error. Call `retryFreeing` when it may succeed. */
  readonly onTransientError: (error: DiskError) => void;
  /** Called when the disk has become stalled, or has recovered (see `Journal.stall`). */
  readonly onStall: () => void;
  /** Reports a fatal disk error. */
  readonly onFailure: (error: unknown) => void;
}

export class Journal {
  readonly #ring: Ring;
  readonly #committer: Committer;
  readonly #pacer: CommitPacer;
  readonly #direct: DirectCommitter;
  readonly #flusher: Flusher;
  readonly #eraser: Eraser;
  readonly #stallDetector: StallDetector;
  readonly #probe: DiskProbe;
  readonly #clock: Clock;
  readonly #tuning: JournalTuning;
  /**
   * Whether the journal's files may be created and extended. False until the store has finished opening the data
   * directory.
   */
  #mayGrow = false;
  /** The timer that delays the first growth of the journal's files. */
  #growthTimer: Timer | undefined;
  /** The running creation or extension of journal files, if any. */
  #growth: Promise<void> | undefined;
  readonly #onTransientError: (error: DiskError) => void;
  readonly #onFailure: (error: unknown) => void;
  #isClosing = false;

  private constructor(ports: JournalPorts, options: JournalOptions, ring: Ring) {
    const { clock, compression } = ports;
    const { generation, nextLsn, waitingBytesMax, tuning, onFailure } = options;
    this.#ring = ring;
    this.#clock = clock;
    this.#tuning = tuning;
    this.#onTransientError = options.onTransientError;
    this.#onFailure = onFailure;
    const stallDetector = new StallDetector({ clock, logger: ports.logger, onStall: options.onStall });
    this.#stallDetector = stallDetector;
    this.#probe = new DiskProbe(ports.disk, stallDetector, onFailure);
    const metrics = journalMetrics(ports.metrics, ring, stallDetector);
    this.#pacer = new CommitPacer(tuning, () => this.#committer.resumePaced());
    this.#committer = new Committer({
      clock,
      compression,
      metrics,
      ring,
      pacer: this.#pacer,
      generation,
      nextLsn,
      waitingBytesMax,
      tuning,
      stallDetector,
      onCommit: () => {
        this.#noteLoad(commitAlignmentBytes);
        this.#eraser.noteCommit();
        this.#flusher.checkRing();
      },
      onStarved: () => {
        if (this.#growthTimer !== undefined) this.#growNow();
        this.#flusher.check();
      },
      onFailure,
    });
    this.#direct = new DirectCommitter({
      clock,
      metrics,
      stallDetector,
      tuning,
      waitingBytesMax,
      sync: (partition) => this.#flusher.sync(partition, "records"),
      onTransientError: options.onTransientError,
      onFailure,
    });
    this.#flusher = new Flusher({
      clock,
      ring,
      pacer: this.#pacer,
      tuning,
      firstWaitingLsn: () => this.#committer.firstWaitingLsn,
      saveCheckpoint: options.saveCheckpoint,
      isStarved: () => this.#committer.isStarved,
      isSettled: () => this.#committer.isSettled,
      onSynced: (partition) => {
        // The partition's frames stay in the journal while its recovery point waits.
        this.#committer.queueRecoveryPoint(partition, partition.writesFrames && this.#flusher.hasDirty);
        // The partition's acks are waiting for this recovery point.
        if (partition.isDirect && partition.hasLiveFrames) this.#committer.commitRecoveryPoints();
      },
      onFreed: () => {
        this.#eraser.resume();
        this.#useFreeFile();
      },
      onIdle: () => this.#committer.shrink(),
      onTransientError: options.onTransientError,
      onFailure,
    });
    this.#eraser = new Eraser({
      clock,
      logger: ports.logger,
      ring,
      tuning,
      isStarved: () => this.#committer.isStarved,
      onRetired: () => this.#flusher.check(),
      onReturned: () => this.#useFreeFile(),
      onFailure,
    });
  }

  /** Opens the journal's files for writing. Recovery must no longer need anything that is already in them. */
  static async open(ports: JournalPorts, options: JournalOptions): Promise<Journal> {
    return new Journal(ports, options, await Ring.open(ports, { ...options, ...options.tuning }));
  }

  /**
   * Creates the missing journal files in the background, after a delay or when a commit needs one, and erases
   * those of earlier processes. This process's first checkpoint must be durable.
   */
  startBackgroundTasks(): void {
    this.#eraser.start();
    this.#mayGrow = true;
    this.#growthTimer = this.#clock.setTimer(this.#tuning.growthDelayMs, () => this.#growNow());
  }

  #useFreeFile(): void {
    this.#committer.resume();
    if (this.#ring.undersized !== undefined) this.#growNow();
  }

  #noteLoad(bytes: number): void {
    if (this.#ring.noteLoad(bytes, this.#pacer.isPacing)) this.#growNow();
  }

  #growNow(): void {
    this.#growthTimer?.cancel();
    this.#growthTimer = undefined;
    if (!this.#mayGrow || this.#growth !== undefined || this.#isClosing) return;
    this.#growth = this.#ring
      .grow(
        () => this.#isClosing,
        () => {
          this.#eraser.resume();
          this.#committer.resume();
        },
        this.#onTransientError,
      )
      .catch(this.#onFailure)
      .finally(() => {
        this.#growth = undefined;
      });
  }

  get nextLsn(): number {
    return this.#committer.nextLsn;
  }

  /**
   * Checks whether the journal can take an append.
   * @returns true if it may proceed now; otherwise a promise to await before checking again.
   */
  checkCapacity(partition: JournalPartition, batchBytes: number): true | Promise<void> {
    if (!partition.isJournaled) return true;
    if (this.#isBulk(partition, batchBytes)) return this.#direct.checkCapacity(batchBytes);
    if (!partition.isDirect) return this.#committer.checkCapacity(batchBytes);
    // A frame may follow direct appends only once they are durable: redo cannot fill a gap.
    if (this.#direct.isBusy(partition)) return this.#direct.progress();
    if (partition.hasLiveFrames || partition.durableEnd < partition.segments.position.offset)
      return this.#direct.checkCapacity(batchBytes);
    return this.#committer.resumeFrames(partition, batchBytes);
  }

  #isBulk({ isDirect, load }: JournalPartition, batchBytes: number): boolean {
    const bytesMin = this.#tuning.directBytesPerPartitionMin;
    return load.reaches(isDirect ? bytesMin / 2 : bytesMin, batchBytes) || !this.#committer.canHold(batchBytes);
  }

  /**
   * Starts making batches durable that were just written to their segment: through the journal, which copies them,
   * or by syncing the segment. `checkCapacity` must have just returned true.
   */
  append(partition: JournalPartition, segmentBase: Offset, batches: Uint8Array): void {
    if (partition.isJournaled) this.#commit(partition, segmentBase, batches);
    this.#flusher.markDirty(partition, batches.length);
  }

  #commit(partition: JournalPartition, segmentBase: Offset, batches: Uint8Array): void {
    // The capacity check may have been for more bytes, and so for a direct commit.
    partition.isDirect ||= this.#isBulk(partition, batches.length) || !this.#committer.canHoldNow(batches.length);
    partition.load.appended(batches.length);
    if (partition.isDirect) return this.#direct.append(partition, batches.length);
    this.#committer.append(partition, segmentBase, batches);
    this.#noteLoad(batches.length);
  }

  /**
   * Records a partition's creation in the journal.
   * @param onQueued called with the entry's sequence number (LSN) before any commit or checkpoint can include it.
   * @returns that LSN, which identifies this incarnation of the log, once the entry is durable.
   */
  create(id: PartitionId, onQueued: (lsn: number) => void): Promise<number> {
    return this.#committer.create(partitionBytes(id), onQueued);
  }

  /** Schedules a background sync for a partition that may get no appends. */
  syncLater(partition: JournalPartition): void {
    this.#flusher.markDirty(partition, 0);
  }

  /**
   * Records in the journal a change to a log other than an append, such as a truncation or deletion. Resolves to
   * the entry's sequence number (LSN) once it is durable. See `Committer.control`.
   */
  control(partition: JournalPartition, control: Control): Promise<number> {
    return this.#committer.control(partition, control);
  }

  /** Notes that a journaled truncation or reset has been applied to the segments, and schedules their sync. */
  truncationApplied(partition: JournalPartition): void {
    partition.truncationApplied();
    this.#flusher.markDirty(partition, 0);
    this.#flusher.check();
  }

  /**
   * Syncs a partition and durably saves a recovery point at or above its current end. Without concurrent appends,
   * recovery then needs none of its journal entries. Must not overlap with a truncation.
   */
  async saveRecoveryPoint(partition: JournalPartition): Promise<void> {
    const { offset } = partition.segments.position;
    while (partition.writesFrames && partition.durableEnd < offset) await this.#committer.barrier();
    await this.#flusher.sync(partition);
    const { synced } = partition;
    // Loop, because a full commit leaves recovery points to the next.
    do await this.#committer.barrier();
    while (isNewer(synced, partition.saved));
  }

  /** Whether commits are blocked by a full journal or a transient disk error. */
  get isStuck(): boolean {
    return this.#committer.isStarved || this.#direct.isStuck;
  }

  /** Tests an idle disk with a small synced write. See `LogStore.probeDisk`. */
  probeDisk(): Promise<void> | undefined {
    if (!this.#isClosing) this.#probe.startIfIdle();
    return this.#probe.running;
  }

  get commitTotals(): CommitTotals {
    return this.#stallDetector.totals;
  }

  /** The error that describes the stall, while commits are abnormally slow. */
  get stall(): Failure | undefined {
    return this.#stallDetector.stall;
  }

  /**
   * Syncs a partition's segments, but does not wait until its new recovery point is stored.
   * @throws {DiskError}
   */
  syncSegments(partition: JournalPartition): Promise<void> {
    return this.#flusher.sync(partition);
  }

  /** Retries checkpoints and the growth of journal files after a transient disk error. */
  retryFreeing(): void {
    this.#growNow();
    this.#flusher.check();
  }

  /**
   * Lets the journal reuse the space of a deleted log's entries. Call once the partition's directory is durably
   * deleted.
   */
  releaseDropped(partition: JournalPartition): void {
    partition.drop = { lsn: partition.newestLsn, state: "gone" };
    this.#ring.unpin(partition);
    this.#flusher.forget(partition);
  }

  /** Rejects all waiters and stops writing. Resolves when in-flight I/O has finished. */
  async fail(): Promise<void> {
    this.#isClosing = true;
    this.#growthTimer?.cancel();
    await Promise.all([
      this.#committer.fail(),
      this.#direct.fail(),
      this.#flusher.stop(),
      this.#eraser.stop(),
      this.#growth,
      this.#probe.running,
    ]);
  }

  /**
   * Commits everything that is queued for the journal, and stops background syncs. Nothing may be queued
   * afterwards.
   */
  async quiesce(): Promise<void> {
    await this.#direct.drain();
    await this.#committer.barrier();
    this.#isClosing = true;
    this.#growthTimer?.cancel();
    await Promise.all([this.#flusher.stop(), this.#eraser.stop()]);
    await this.#growth;
    await this.#probe.running;
  }

  async close(): Promise<void> {
    this.#committer.close();
    await this.#ring.close();
  }
}

// Syncs segments in the background so that journal files can be reused, and bounds the size and age
// of unsynced data. Only the committer advances the durable end of a partition that writes frames.

import { type Clock, type DiskError, sleep, type Timer } from "@varve/runtime";
import { isTransient, settleUnlessFatal } from "../io/disk-errors.ts";
import type { JournalTuning } from "../journal-tuning.ts";
import type { SyncScope } from "../layout/position.ts";
import type { CommitPacer } from "./commit-pacer.ts";
import { DueItems } from "./due-items.ts";
import type { JournalPartition } from "./journal-partition.ts";
import type { Ring } from "./ring.ts";
import type { RingFile } from "./ring-files.ts";

export interface FlusherOptions {
  readonly clock: Clock;
  readonly ring: Ring;
  readonly pacer: CommitPacer;
  readonly tuning: JournalTuning;
  /** Returns the sequence number (LSN) of the first journal entry that is not in the journal's files yet. */
  readonly firstWaitingLsn: () => number;
  /**
   * Durably saves a checkpoint: the lowest journal sequence number that recovery needs, which `floorLsn` returns,
   * and how far each partition is synced at the moment of that call.
   */
  readonly saveCheckpoint: (floorLsn: () => number) => Promise<void>;
  /** Whether commits are waiting for a free journal file. */
  readonly isStarved: () => boolean;
  /** Whether every commit in the journal's files has completed. */
  readonly isSettled: () => boolean;
  /** Called when a partition's segments have been synced further. */
  readonly onSynced: (partition: JournalPartition) => void;
  /** Called when a journal file can be reused. */
  readonly onFreed: () => void;
  /** Called when no unsynced data remains. */
  readonly onIdle: () => void;
  /** Called when a checkpoint, index or snapshot could not be written. The flusher pauses until the next `check`. */
  readonly onTransientError: (error: DiskError) => void;
  readonly onFailure: (error: unknown) => void;
}

/**
 * The shortest delay of the timer for background syncs, as a fraction of `unsyncedMsMax`. It applies while all
 * unsynced segment data is also in the journal, and so already durable.
 */
const timerShareMin = 0.2;

/**
 * How many dirty logs lengthen the wait before a background sync by one `unsyncedMsMax`, if the journal has their
 * data. Such data is already durable, and syncing it only shortens recovery and shutdown. The wait keeps the
 * fsyncs out of a burst of creations or a catch-up. A larger backlog is then synced at this many logs per
 * interval, since at full speed it would take most of a core.
 */
const dirtyLogsPerInterval = 1_000;
/** The longest that journaled data stays unsynced in its segments, in multiples of `unsyncedMsMax`. */
const intervalsMax = 12;

export class Flusher {
  readonly #options: FlusherOptions;
  /** When each partition with unsynced bytes became dirty, oldest first. */
  readonly #dirty = new Map<JournalPartition, number>();
  /** When each partition first had unsynced data that the journal lacks too, oldest first. */
  readonly #exposed = new Map<JournalPartition, number>();
  /** The partitions that must be synced before the oldest journal file can be reused. */
  readonly #pinning = new DueItems(
    () => this.#options.ring.oldest?.newest.keys() ?? [],
    (partition) => this.#isPinning(partition),
  );
  readonly #unjournaled = new DueItems(
    () => this.#exposed.keys(),
    (partition) => partition.unjournaledBytes > 0,
  );
  readonly #agedExposed = new DueItems(
    () => this.#agedPartitions(this.#exposed),
    (partition) => this.#isAged(partition),
  );
  readonly #aged = new DueItems(
    () => this.#agedPartitions(this.#dirty),
    (partition) => this.#isAged(partition),
  );
  #unjournaledBytes = 0;
  #state: "idle" | "running" | "stopped" = "idle";
  #needsRerun = false;
  #timer: Timer | undefined;
  /**
   * Whether the timer for background syncs is left unset, because overdue partitions are being synced right now.
   * It is set again when those syncs end.
   */
  #isTimerPaused = false;
  /** Resolves when the current or most recent series of background syncs has ended. */
  #running: Promise<void> = Promise.resolve();

  constructor(options: FlusherOptions) {
    this.#options = options;
  }

  /** Whether any partition has unsynced data, so that another background sync will follow. */
  get hasDirty(): boolean {
    return this.#dirty.size > 0;
  }

  /** Records a write to a segment. */
  markDirty(partition: JournalPartition, bytes: number): void {
    if (!this.#dirty.has(partition)) {
      this.#dirty.set(partition, this.#options.clock.monotonicMs());
      this.#timer ??= this.#options.clock.setTimer(this.#options.tuning.unsyncedMsMax, this.#onTimer);
    }
    if (partition.writesFrames) return;
    if (!this.#exposed.has(partition)) this.#exposed.set(partition, this.#options.clock.monotonicMs());
    partition.unjournaledBytes += bytes;
    this.#unjournaledBytes += bytes;
    if (this.#unjournaledBytes > this.#options.tuning.unsyncedBytesMax) this.check();
  }

  /**
   * Starts syncing segments in the background, if any are due. Call it after any event that could create or
   * unblock such work.
   */
  check(): void {
    if (this.#state === "stopped") return;
    if (this.#state === "running") {
      this.#needsRerun = true;
      return;
    }
    if (!this.#hasPressure()) return;
    this.#state = "running";
    this.#running = this.#run().then(
      () => this.#finishRun(),
      (error: unknown) => this.#failed(error),
    );
  }

  /** Like `check`, for after a group commit. That changes only the journal's files, and the timer watches ages. */
  checkRing(): void {
    if (this.#state === "running" || this.#ringIsFull() || this.#hasRetired()) this.check();
  }

  /** Syncs one partition's segments now, and queues its new recovery point for the next journal commit. */
  async sync(partition: JournalPartition, scope: SyncScope = "all"): Promise<void> {
    // While a partition writes frames, its recovery point must not pass its durable end. A pending
    // truncation is harmless, because its frame comes after the recovery point and stays live.
    const recoveryPoint = partition.writesFrames ? partition.durable : partition.currentEnd();
    const { truncations } = partition;
    if (scope === "all") this.#markClean(partition);
    if (partition.drop !== undefined && partition.drop.state !== "put") return;
    try {
      await partition.segments.sync(scope);
    } catch (error) {
      this.markDirty(partition, 0);
      throw error;
    }
    if (partition.truncations !== truncations || (partition.isTruncating && !partition.writesFrames)) return;
    partition.syncedUpTo(recoveryPoint);
    this.#options.onSynced(partition);
  }

  /** Stops tracking a deleted partition. */
  forget(partition: JournalPartition): void {
    this.#markClean(partition);
    this.check();
  }

  /** Stops the background syncs, and resolves when the current run has finished. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#state = "stopped";
    await this.#running;
  }

  #markClean(partition: JournalPartition): void {
    this.#dirty.delete(partition);
    this.#exposed.delete(partition);
    this.#unjournaledBytes -= partition.unjournaledBytes;
    partition.unjournaledBytes = 0;
  }

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    this.check();
    this.#setTimer();
  };

  /** Sets the timer for the oldest unsynced partition. */
  #setTimer(): void {
    const { clock, tuning, onIdle } = this.#options;
    const oldest = this.#dirty.values().next();
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isTimerPaused = false;
    if (oldest.done === true || this.#state === "stopped") return onIdle();
    const nowMs = clock.monotonicMs();
    // A partition may get unjournaled data at any time, and `markDirty` leaves a running timer alone.
    const exposedMs = this.#exposed.values().next().value ?? nowMs;
    const waitMs = Math.min(oldest.value + this.#dirtyMsMax, exposedMs + tuning.unsyncedMsMax) - nowMs;
    const waitMsMin = waitMs > 0 && this.#unjournaledBytes === 0 ? timerShareMin * tuning.unsyncedMsMax : 1;
    if (waitMs <= 0 && this.#state === "running") this.#isTimerPaused = true;
    else this.#timer = clock.setTimer(Math.max(waitMsMin, waitMs), this.#onTimer);
  }

  #failed(error: unknown): void {
    if (!isTransient(error)) return this.#options.onFailure(error);
    this.#needsRerun = false;
    this.#finishRun();
    this.#options.onTransientError(error);
  }

  #finishRun(): void {
    if (this.#state === "stopped") return;
    this.#state = "idle";
    if (this.#isTimerPaused) this.#setTimer();
    if (!this.#needsRerun) return;
    this.#needsRerun = false;
    this.check();
  }

  #hasPressure(): boolean {
    return this.#hasUrgentWork() || this.#hasRetired() || this.#isAged(this.#dirty.keys().next().value);
  }

  /** Whether a sync is due for another reason than the age of journaled data. */
  #hasUrgentWork(): boolean {
    return (
      this.#ringIsFull() ||
      this.#unjournaledBytes > this.#options.tuning.unsyncedBytesMax ||
      this.#isAged(this.#exposed.keys().next().value)
    );
  }

  #ringIsFull(): boolean {
    const { ring } = this.#options;
    return this.#options.isStarved() || (ring.used.length > this.#options.tuning.usedFilesTarget && !ring.hasSlack);
  }

  /**
   * Whether the oldest journal file must be freed so that it can be overwritten with zeros. That is not urgent, so
   * a large number of logs is still synced at the usual rate.
   */
  #hasRetired(): boolean {
    return this.#options.ring.oldest?.isRetired === true;
  }

  /** The partitions whose sync is overdue, oldest first. */
  *#agedPartitions(partitions: ReadonlyMap<JournalPartition, number>): Generator<JournalPartition> {
    for (const partition of partitions.keys()) {
      if (!this.#isAged(partition)) return;
      yield partition;
    }
  }

  /** How long a partition may stay dirty if the journal has all its data. */
  get #dirtyMsMax(): number {
    const intervals = Math.min(intervalsMax, Math.max(1, this.#dirty.size / dirtyLogsPerInterval));
    return intervals * this.#options.tuning.unsyncedMsMax;
  }

  #isAged(partition: JournalPartition | undefined): boolean {
    if (partition === undefined) return false;
    const { clock, tuning } = this.#options;
    const nowMs = clock.monotonicMs();
    return (
      nowMs - (this.#dirty.get(partition) ?? Number.POSITIVE_INFINITY) >= this.#dirtyMsMax ||
      nowMs - (this.#exposed.get(partition) ?? Number.POSITIVE_INFINITY) >= tuning.unsyncedMsMax
    );
  }

  /**
   * Whether a partition has entries that keep the oldest journal file in use, and that a sync of its segments now
   * would make obsolete.
   */
  #isPinning(partition: JournalPartition): boolean {
    const lsn = this.#options.ring.oldest?.newest.get(partition);
    return lsn !== undefined && !partition.isObsolete(lsn) && partition.canCover(lsn);
  }

  async #run(): Promise<void> {
    const { clock, tuning, pacer } = this.#options;
    using _pacing = { [Symbol.dispose]: () => pacer.end() };
    while (this.#state === "running") {
      this.#paceCommits();
      const startMs = clock.monotonicMs();
      const due = this.#choose();
      if (due.length > 0) await settleUnlessFatal(due.map((partition) => this.sync(partition)));
      else if (!(await this.#free())) return;
      pacer.synced(due.length);
      if (this.#dirty.size <= dirtyLogsPerInterval || this.#hasUrgentWork()) continue;
      const pauseMs = startMs + (due.length * tuning.unsyncedMsMax) / dirtyLogsPerInterval - clock.monotonicMs();
      if (pauseMs > 0) await sleep(clock, pauseMs);
    }
  }

  #paceCommits(): void {
    const { ring, tuning, pacer } = this.#options;
    const journaledLogs = this.#dirty.size - this.#exposed.size;
    if (journaledLogs > tuning.unpacedLogsMax && this.#ringIsFull()) pacer.pace(ring.freeBytes, journaledLogs);
    else pacer.end();
  }

  /** The next partitions to sync, at most `syncsAtOnceMax`. */
  #choose(): readonly JournalPartition[] {
    const { ring, tuning } = this.#options;
    if (this.#ringIsFull() && ring.oldest !== undefined) {
      const chosen = this.#pinning.take(tuning.syncsAtOnceMax);
      // Freeing a file comes before a backlog of aged partitions, or commits would wait for all of it.
      if (chosen.length > 0 || this.#countFreeable() > 0) return chosen;
    }
    const unjournaled = this.#unjournaledBytes > tuning.unsyncedBytesMax ? this.#unjournaled.take(1) : [];
    if (unjournaled.length > 0) return unjournaled;
    const exposed = this.#agedExposed.take(tuning.syncsAtOnceMax);
    if (exposed.length > 0) return exposed;
    if (this.#hasRetired()) {
      const chosen = this.#pinning.take(tuning.syncsAtOnceMax);
      if (chosen.length > 0 || this.#countFreeable() > 0) return chosen;
    }
    return this.#aged.take(tuning.syncsAtOnceMax);
  }

  /**
   * Frees the oldest journal files whose entries recovery no longer needs, by writing one checkpoint.
   * @returns whether it wrote a checkpoint.
   */
  async #free(): Promise<boolean> {
    const { ring, saveCheckpoint, firstWaitingLsn, onFreed } = this.#options;
    if (!(this.#ringIsFull() || this.#hasRetired()) || this.#countFreeable() === 0) return false;
    let freed: readonly RingFile[] = [];
    // Choose the files in the same turn as the recovery points: a truncation can lower `synced`.
    await saveCheckpoint(() => {
      freed = ring.used.slice(0, this.#countFreeable());
      const first = ring.used[freed.length];
      if (first !== undefined) return first.firstLsn;
      ring.sealActive();
      return firstWaitingLsn();
    });
    for (const file of freed) ring.release(file);
    if (freed.length > 0) onFreed();
    return true;
  }

  /**
   * Counts the oldest journal files whose frames recovery no longer needs. The active file counts only while
   * commits wait for a free file, or if it awaits erasure and its last commit has completed, since a running
   * commit may carry a log start that the checkpoint lacks.
   */
  #countFreeable(): number {
    const { used } = this.#options.ring;
    const isActiveDone = this.#options.isStarved() || (used.at(-1)?.isRetired === true && this.#options.isSettled());
    const usable = isActiveDone ? used.length : used.length - 1;
    let count = 0;
    while (count < usable && isFreeable(used[count]!)) count++;
    return count;
  }
}

function isFreeable(file: RingFile): boolean {
  for (const [partition, lsn] of file.newest) if (!partition.isObsolete(lsn)) return false;
  return true;
}

// Group commit: writes the pending frames with one fsync, advances the durable ends, then notifies
// waiters. The next commit collects meanwhile. See docs/formats/journal.md, "Group commit".

import { ClusterError, invariant, type Offset } from "@varve/model";
import { stepBudgetMs, syncWriteBytesMax, type Timer, turn } from "@varve/runtime";
import { isTransient, settleUnlessFatal } from "../io/disk-errors.ts";
import { CommitBuffer } from "./commit-buffer.ts";
import type { CommitterOptions, Control } from "./committer-options.ts";
import { isDirectCommit } from "./direct-commit.ts";
import {
  appendFrameBytes,
  frameHeaderBytes,
  payloadBytes,
  type RecoveryPoint,
  writeAppend,
  writeMark,
  writeOffset,
  writeTruncate,
} from "./frame.ts";
import { isNewer, type JournalPartition } from "./journal-partition.ts";
import type { RingSlot } from "./ring.ts";

const markFrameBytes = frameHeaderBytes + payloadBytes.mark;
/** Backoff after a direct commit hits a transient disk error. */
const directRetryMs = 500;

export class Committer {
  readonly #options: CommitterOptions;
  readonly #pendingRecoveryPoints = new Set<JournalPartition>();
  #collecting = new CommitBuffer();
  #spare = new CommitBuffer();
  #nextLsn: number;
  #state: "idle" | "scheduled" | "running" | "starved" | "failed" = "idle";
  /** A direct commit hit a transient disk error and is being retried. */
  #isRetrying = false;
  #directTimer: Timer | undefined;
  /** The I/O of the current or most recent commit. */
  #inFlight: Promise<void> = Promise.resolve();
  #recoveryPointTimer: Timer | undefined;
  #capacityWaiter: { readonly promise: Promise<void>; readonly resolve: () => void } | undefined;

  constructor(options: CommitterOptions) {
    this.#options = options;
    this.#nextLsn = options.nextLsn;
  }

  get nextLsn(): number {
    return this.#nextLsn;
  }

  /** The LSN of the first frame whose commit has not started. */
  get firstWaitingLsn(): number {
    return this.#collecting.frames > 0 ? this.#collecting.firstLsn : this.#nextLsn;
  }

  /** Whether the pending commit is waiting for a free journal file. No commit runs meanwhile. */
  get isStarved(): boolean {
    return this.#state === "starved";
  }

  /** Whether commits are blocked by a full ring or a transient disk error. */
  get isStuck(): boolean {
    return this.#state === "starved" || this.#isRetrying;
  }

  /** @returns true if the append fits now; otherwise a promise to await before checking again. */
  checkCapacity(batchBytes: number): true | Promise<void> {
    return this.#hasCapacity(appendFrameBytes(batchBytes)) ? true : this.#waitForCapacity();
  }

  /**
   * Queues batches already written to their segment. The capacity check must have just returned
   * true.
   */
  append(partition: JournalPartition, segmentBase: Offset, batches: Uint8Array): void {
    const buffer = this.#collecting;
    buffer.join(partition);
    const lsn = this.#nextLsn++;
    const at = buffer.put("append", partition.bytes, lsn, appendFrameBytes(batches.length));
    writeAppend(buffer.bytes, at, segmentBase, batches);
    buffer.batchBytes += batches.length;
    partition.appended(lsn);
    this.#schedule(buffer);
  }

  /** Like `control`, for the `create` frame of a partition that has no journal state yet. */
  async create(partition: Uint8Array, onQueued: (lsn: number) => void): Promise<number> {
    while (!this.#hasCapacity(frameHeaderBytes)) await this.#waitForCapacity();
    if (this.#state === "failed") throw diskFailed();
    const buffer = this.#collecting;
    const lsn = this.#nextLsn++;
    buffer.put("create", partition, lsn, frameHeaderBytes);
    buffer.hasControl = true;
    onQueued(lsn);
    await this.#waitUntilDurable(buffer);
    return lsn;
  }

  /**
   * Queues a control frame.
   * @returns its LSN, once durable.
   * @throws {ClusterError} KAFKA_STORAGE_ERROR if the disk fails first.
   */
  async control(partition: JournalPartition, control: Control): Promise<number> {
    const frameBytes = frameHeaderBytes + payloadBytes[control.kind];
    // No await may separate the last check from the put, or the buffers could be swapped in
    // between.
    while (!this.#hasCapacity(frameBytes)) await this.#waitForCapacity();
    if (this.#state === "failed") throw diskFailed();
    const buffer = this.#collecting;
    const lsn = this.#nextLsn++;
    buffer.join(partition);
    const at = buffer.put(control.kind, partition.bytes, lsn, frameBytes);
    if (control.kind === "truncate") writeTruncate(buffer.bytes, at, control.end, control.leaderEpoch);
    else if (control.kind === "reset" || control.kind === "start") {
      writeOffset(buffer.bytes, at, control.start);
      buffer.starts.push({ partition, offset: control.start, lsn });
    }
    if (control.kind === "truncate" || control.kind === "reset") partition.beginTruncation(lsn);
    else if (control.kind === "drop") partition.drop = { lsn, state: "put" };
    buffer.hasControl = true;
    await this.#waitUntilDurable(buffer);
    return lsn;
  }

  /**
   * Adds `partition.synced` to the next commit, or commits it alone after
   * `JournalTuning.markDelayMsMax`.
   */
  queueRecoveryPoint(partition: JournalPartition): void {
    if (this.#state === "failed") return;
    this.#pendingRecoveryPoints.add(partition);
    this.#startRecoveryPointTimer();
  }

  /**
   * Resolves when the queued frames and recovery points are durable.
   * @throws {ClusterError} KAFKA_STORAGE_ERROR if the disk fails first.
   */
  async barrier(): Promise<void> {
    if (this.#state === "failed") throw diskFailed();
    this.#collecting.recoveryPointsAreDue = true;
    await this.#waitUntilDurable(this.#collecting);
  }

  /** Call when a journal file has become free. */
  resume(): void {
    if (this.#state !== "starved") return;
    this.#state = "idle";
    this.#startCommit();
  }

  /** Rejects all waiters and stops committing. Resolves when in-flight I/O has finished. */
  fail(): Promise<void> {
    if (this.#state === "failed") return this.#inFlight;
    this.#state = "failed";
    this.close();
    for (const { reject } of [...this.#collecting.waiters, ...this.#spare.waiters]) reject(diskFailed());
    this.#notifyCapacity();
    return this.#inFlight;
  }

  /** Cancels the timers. No frame may be queued afterwards. */
  close(): void {
    this.#recoveryPointTimer?.cancel();
    this.#directTimer?.cancel();
    this.#options.stallDetector.close();
  }

  /** Releases buffer memory while the journal is idle. */
  shrink(): void {
    if (this.#state !== "idle") return;
    this.#collecting.shrink();
    this.#spare.shrink();
  }

  #hasCapacity(frameBytes: number): boolean {
    const { ring, waitingBytesMax } = this.#options;
    const { length } = this.#collecting;
    // A failed journal applies no backpressure, so that waiters proceed and get the error.
    return (
      length === 0 || this.#state === "failed" || length + frameBytes <= Math.min(waitingBytesMax, ring.commitBytesMax)
    );
  }

  #waitForCapacity(): Promise<void> {
    if (this.#capacityWaiter === undefined) {
      let resolve = () => {};
      const promise = new Promise<void>((resolved) => {
        resolve = resolved;
      });
      this.#capacityWaiter = { promise, resolve };
      this.#options.metrics.capacityWaits.add(1);
    }
    // Recovery points alone can fill the buffer, and they do not trigger a commit.
    this.#schedule(this.#collecting);
    return this.#capacityWaiter.promise;
  }

  #notifyCapacity(): void {
    this.#capacityWaiter?.resolve();
    this.#capacityWaiter = undefined;
  }

  /** Commits `buffer` at the end of this event loop turn, or after the running commit. */
  #schedule(buffer: CommitBuffer): void {
    buffer.isDue = true;
    if (this.#state !== "idle") return;
    this.#state = "scheduled";
    this.#options.clock.defer(() => {
      if (this.#state !== "scheduled") return;
      this.#state = "idle";
      this.#startCommit();
    });
  }

  #waitUntilDurable(buffer: CommitBuffer): Promise<void> {
    this.#schedule(buffer);
    return new Promise((resolve, reject) => buffer.waiters.push({ resolve, reject }));
  }

  #startRecoveryPointTimer(): void {
    this.#recoveryPointTimer ??= this.#options.clock.setTimer(this.#options.tuning.markDelayMsMax, () => {
      this.#recoveryPointTimer = undefined;
      if (this.#state === "failed") return;
      this.#collecting.recoveryPointsAreDue = true;
      this.#schedule(this.#collecting);
    });
  }

  #startCommit(): void {
    const buffer = this.#collecting;
    if (!buffer.isDue) return;
    const { ring, tuning, stallDetector } = this.#options;
    stallDetector.commitStarted();
    if (isDirectCommit(buffer, ring.commitBytesMax, tuning.directBytesPerPartitionMin))
      return this.#commitDirect(buffer);
    this.#putRecoveryPoints(buffer);
    const slot = buffer.length === 0 ? undefined : ring.allocate(buffer.length, buffer.firstLsn);
    if (slot === undefined && buffer.length > 0) {
      this.#state = "starved";
      this.#options.onStarved();
      return;
    }
    this.#commitJournaled(buffer, slot);
  }

  #commitJournaled(buffer: CommitBuffer, slot: RingSlot | undefined): void {
    this.#swap();
    for (const partition of buffer.members) {
      partition.startCommit();
      slot?.file.newest.set(partition, partition.newestLsn);
    }
    this.#recoveryPointTimer?.cancel();
    this.#recoveryPointTimer = undefined;
    if (this.#pendingRecoveryPoints.size > 0) this.#startRecoveryPointTimer();
    const { metrics, clock, generation, compression } = this.#options;
    metrics.commits.add(1);
    metrics.framesPerCommit.observe(buffer.frames);
    metrics.bytesPerCommit.observe(buffer.length);
    const bytes = buffer.seal(generation, compression);
    const startedMs = clock.monotonicMs();
    this.#inFlight = this.#write(bytes, slot).then(
      () => {
        metrics.syncSeconds.observe((clock.monotonicMs() - startedMs) / 1000);
        this.#complete(buffer);
      },
      (error: unknown) => this.#options.onFailure(error),
    );
  }

  async #write(bytes: Uint8Array, slot: RingSlot | undefined): Promise<void> {
    if (slot === undefined) return;
    const { file } = slot.file;
    const { clock, metrics } = this.#options;
    // Writing whole pages to the page cache synchronously is cheaper than using the thread pool.
    for (let at = 0, budgetEndsMs = clock.monotonicMs() + stepBudgetMs; at < bytes.length; at += syncWriteBytesMax) {
      if (clock.monotonicMs() >= budgetEndsMs) {
        await turn(clock);
        if (this.#state === "failed") return;
        budgetEndsMs = clock.monotonicMs() + stepBudgetMs;
      }
      file.writeSync(bytes.subarray(at, at + syncWriteBytesMax), slot.position + at);
    }
    metrics.syncs.add(1);
    await file.sync();
  }

  /** Syncs the segments instead of the journal. The frames are discarded and their LSNs reused. */
  #commitDirect(buffer: CommitBuffer): void {
    const { metrics } = this.#options;
    const members = [...buffer.members];
    const carried = buffer.recoveryPoints.filter(({ partition }) => partition.buffer !== buffer);
    this.#nextLsn = buffer.firstLsn;
    this.#swap();
    for (const partition of members) {
      partition.discardBufferedFrames();
      partition.startCommit();
    }
    // The recovery points must precede any later frame of their partitions. Queuing them now is
    // safe, because the next commit does not start until this sync returns.
    const next = this.#collecting;
    for (const { partition, recoveryPoint } of carried) this.#putMarkFrame(next, partition, recoveryPoint);
    for (const partition of members) {
      this.#putMarkFrame(next, partition, partition.committing!);
      this.#pendingRecoveryPoints.delete(partition);
    }
    metrics.commits.add(1);
    metrics.directCommits.add(1);
    metrics.syncs.add(members.length);
    buffer.members.length = 0;
    // These were not written, so completion must not record them as saved.
    buffer.recoveryPoints.length = 0;
    this.#inFlight = this.#syncDirect(buffer, members);
  }

  /** Retries on transient errors, which is safe because they leave the segments dirty. */
  async #syncDirect(buffer: CommitBuffer, members: readonly JournalPartition[]): Promise<void> {
    try {
      await settleUnlessFatal(members.map(({ segments }) => segments.sync()));
    } catch (error) {
      if (!isTransient(error)) return this.#options.onFailure(error);
      if (this.#state === "failed") return;
      this.#isRetrying = true;
      this.#options.onTransientError(error);
      this.#directTimer = this.#options.clock.setTimer(directRetryMs, () => {
        this.#inFlight = this.#syncDirect(buffer, members);
      });
      return;
    }
    this.#isRetrying = false;
    this.#completeDirect(buffer, members);
  }

  #completeDirect(buffer: CommitBuffer, members: readonly JournalPartition[]): void {
    if (this.#state === "failed") return;
    const next = this.#collecting;
    for (const partition of members) {
      if (partition.committing!.coveredLsn <= partition.saved.coveredLsn) {
        buffer.members.push(partition);
        continue;
      }
      // Recovery would replay this partition's live frames and truncate the directly synced data,
      // so the ack waits until the recovery point is durable.
      next.join(partition);
      next.recoveryPointsAreDue = true;
      next.isDue = true;
    }
    this.#startRecoveryPointTimer();
    this.#complete(buffer);
  }

  #complete(buffer: CommitBuffer): void {
    if (this.#state === "failed") return;
    const members = [...buffer.members];
    const waiters = [...buffer.waiters];
    for (const partition of members) partition.completeCommit();
    for (const { partition, recoveryPoint } of buffer.recoveryPoints) partition.savedUpTo(recoveryPoint);
    // Must precede the callbacks, which could otherwise checkpoint stale log starts.
    for (const { partition, offset, lsn } of buffer.starts) partition.start = { offset, lsn };
    buffer.clear();
    this.#options.stallDetector.commitEnded();
    this.#state = "idle";
    // The next commit waits for the end of the turn, so its write does not delay these acks.
    if (this.#collecting.isDue) this.#schedule(this.#collecting);
    for (const { segments } of members) segments.notifyDurable();
    for (const { resolve } of waiters) resolve();
    this.#options.onCommit();
  }

  #swap(): void {
    const taken = this.#collecting;
    this.#collecting = this.#spare;
    this.#spare = taken;
    invariant(this.#collecting.frames === 0, "a commit started while another was running");
    this.#state = "running";
    this.#notifyCapacity();
  }

  /** Adds as many pending recovery points as fit; the rest wait for the next commit. */
  #putRecoveryPoints(buffer: CommitBuffer): void {
    for (const partition of this.#pendingRecoveryPoints) {
      if (buffer.length + markFrameBytes > this.#options.ring.commitBytesMax) break;
      this.#pendingRecoveryPoints.delete(partition);
      this.#putRecoveryPoint(buffer, partition);
    }
  }

  #putRecoveryPoint(buffer: CommitBuffer, partition: JournalPartition): void {
    if (partition.drop === undefined && isNewer(partition.synced, partition.saved))
      this.#putMarkFrame(buffer, partition, partition.synced);
  }

  #putMarkFrame(buffer: CommitBuffer, partition: JournalPartition, recoveryPoint: RecoveryPoint): void {
    const at = buffer.put("mark", partition.bytes, this.#nextLsn++, markFrameBytes);
    writeMark(buffer.bytes, at, recoveryPoint);
    buffer.recoveryPoints.push({ partition, recoveryPoint });
  }
}

function diskFailed(): ClusterError {
  return new ClusterError("KAFKA_STORAGE_ERROR", "the disk failed; the log store is offline");
}

// Group commit: writes the pending frames with one fsync, advances the durable ends, then notifies
// waiters. The next commit collects meanwhile. See docs/formats/journal.md, "Group commit".

import { ClusterError, invariant, type Offset } from "@varve/model";
import { stepBudgetMs, syncWriteBytesMax, type Timer, turn } from "@varve/runtime";
import { CapacityWaiters } from "./capacity-waiters.ts";
import { CommitBuffer } from "./commit-buffer.ts";
import type { CommitterOptions, Control } from "./committer-options.ts";
import {
  alignCommit,
  appendFrameBytes,
  frameHeaderBytes,
  payloadBytes,
  writeAppend,
  writeMark,
  writeOffset,
  writeTruncate,
} from "./frame.ts";
import { isNewer, type JournalPartition } from "./journal-partition.ts";
import type { RingSlot } from "./ring.ts";

const markFrameBytes = frameHeaderBytes + payloadBytes.mark;

export class Committer {
  readonly #options: CommitterOptions;
  readonly #pendingRecoveryPoints = new Set<JournalPartition>();
  #collecting = new CommitBuffer();
  /** The second of the two commit buffers. It holds the running group commit's frames, and is empty between commits. */
  #spare = new CommitBuffer();
  #nextLsn: number;
  #state: "idle" | "scheduled" | "running" | "paced" | "starved" | "failed" = "idle";
  /** The I/O of the current or most recent commit. */
  #inFlight: Promise<void> = Promise.resolve();
  #startedMs = 0;
  #recoveryPointTimer: Timer | undefined;
  readonly #capacity: CapacityWaiters;

  constructor(options: CommitterOptions) {
    this.#options = options;
    this.#nextLsn = options.nextLsn;
    this.#capacity = new CapacityWaiters(options.metrics);
  }

  get nextLsn(): number {
    return this.#nextLsn;
  }

  /** The sequence number (LSN) of the first journal entry whose group commit has not started. */
  get firstWaitingLsn(): number {
    return this.#collecting.frames > 0 ? this.#collecting.firstLsn : this.#nextLsn;
  }

  /** Whether the pending commit is waiting for a free journal file. No commit runs meanwhile. */
  get isStarved(): boolean {
    return this.#state === "starved";
  }

  /** Whether every commit in the journal's files is durable, and its partitions' durable ends have advanced. */
  get isSettled(): boolean {
    return this.#state !== "running" && this.#state !== "failed";
  }

  /** Whether an append fits in a journal file, together with the recovery point that may precede it. */
  canHold(batchBytes: number): boolean {
    return markFrameBytes + appendFrameBytes(batchBytes) <= this.#options.ring.commitBytesMax;
  }

  /** Whether the pending commit would still fit in a journal file with this append. */
  canHoldNow(batchBytes: number): boolean {
    return this.#collecting.length + appendFrameBytes(batchBytes) <= this.#options.ring.commitBytesMax;
  }

  /**
   * Checks whether the next group commit has space for an append.
   * @returns true if the append fits now; otherwise a promise to await before checking again.
   */
  checkCapacity(batchBytes: number): true | Promise<void> {
    return this.#hasCapacity(appendFrameBytes(batchBytes)) ? true : this.#waitForCapacity();
  }

  /**
   * Switches a partition from direct commits (which sync its segments) back to writing journal frames, if the
   * append fits. Its log must be durable to its end.
   * @returns true if the append fits now; otherwise a promise to await before trying again.
   */
  resumeFrames(partition: JournalPartition, batchBytes: number): true | Promise<void> {
    if (!this.#hasCapacity(markFrameBytes + appendFrameBytes(batchBytes))) return this.#waitForCapacity();
    // Redo appends at the recovery point, which must therefore precede the partition's next frame.
    this.#pendingRecoveryPoints.delete(partition);
    this.#putRecoveryPoint(this.#collecting, partition);
    this.#schedule(this.#collecting);
    partition.isDirect = false;
    return true;
  }

  /**
   * Queues a journal frame for batches already written to their segment. The capacity check must have just
   * returned true.
   */
  append(partition: JournalPartition, segmentBase: Offset, batches: Uint8Array): void {
    const buffer = this.#collecting;
    buffer.join(partition);
    const lsn = this.#nextLsn++;
    const at = buffer.put("append", partition.bytes, lsn, appendFrameBytes(batches.length));
    writeAppend(buffer.bytes, at, segmentBase, batches);
    partition.appended(lsn);
    this.#schedule(buffer);
  }

  /**
   * Queues the journal entry that records a new partition's creation.
   * @param onQueued called with the entry's sequence number (LSN) as soon as it is queued.
   * @returns that LSN, once the entry is durable.
   * @throws {ClusterError} KAFKA_STORAGE_ERROR if the disk fails first.
   */
  async create(partition: Uint8Array, onQueued: (lsn: number) => void): Promise<number> {
    while (!this.#hasCapacity(frameHeaderBytes)) await this.#waitForCapacity();
    if (this.#state === "failed") throw diskFailed();
    const buffer = this.#collecting;
    const lsn = this.#nextLsn++;
    buffer.put("create", partition, lsn, frameHeaderBytes);
    onQueued(lsn);
    await this.#waitUntilDurable(buffer);
    return lsn;
  }

  /**
   * Queues a journal frame for a change other than an append, such as a truncation.
   * @returns its sequence number (LSN), once durable.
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
    await this.#waitUntilDurable(buffer);
    return lsn;
  }

  /**
   * Queues a journal entry that records how far a partition's segments are synced (its recovery point). It is
   * written with the next commit, or alone after `JournalTuning.markDelayMsMax`.
   * @param mayWait true starts no timer for it, because another recovery point will be queued later.
   */
  queueRecoveryPoint(partition: JournalPartition, mayWait: boolean): void {
    if (this.#state === "failed") return;
    this.#pendingRecoveryPoints.add(partition);
    if (!mayWait) this.#startRecoveryPointTimer();
  }

  /** Commits the queued recovery points without delay. */
  commitRecoveryPoints(): void {
    this.#schedule(this.#collecting);
  }

  /**
   * Resolves when the queued frames and recovery points are durable.
   * @throws {ClusterError} KAFKA_STORAGE_ERROR if the disk fails first.
   */
  async barrier(): Promise<void> {
    if (this.#state === "failed") throw diskFailed();
    await this.#waitUntilDurable(this.#collecting);
  }

  /** Starts a commit that was waiting for a journal file. Call when one has become free. */
  resume(): void {
    if (this.#state !== "starved") return;
    this.#state = "idle";
    this.#startCommit();
  }

  /**
   * Starts a group commit that the pacer, which spaces commits out, has held back. Call when the pacer may allow
   * one again.
   */
  resumePaced(): void {
    if (this.#state !== "paced") return;
    this.#state = "idle";
    this.#schedule(this.#collecting);
  }

  /** Rejects all waiters and stops committing. Resolves when in-flight I/O has finished. */
  fail(): Promise<void> {
    if (this.#state === "failed") return this.#inFlight;
    this.#state = "failed";
    this.close();
    for (const { reject } of [...this.#collecting.waiters, ...this.#spare.waiters]) reject(diskFailed());
    this.#capacity.notify();
    return this.#inFlight;
  }

  /** Cancels the committer's timers. Nothing may be queued for the journal afterwards. */
  close(): void {
    this.#recoveryPointTimer?.cancel();
    this.#options.stallDetector.close();
  }

  /** Releases buffer memory while the journal is idle. */
  shrink(): void {
    if (this.#state !== "idle") return;
    this.#collecting.shrink();
    this.#spare.shrink();
  }

  #hasCapacity(frameBytes: number): boolean {
    const { ring, waitingBytesMax, pacer } = this.#options;
    const { length } = this.#collecting;
    // A failed journal applies no backpressure, so that waiters proceed and get the error.
    return (
      length === 0 ||
      this.#state === "failed" ||
      length + frameBytes <= Math.min(waitingBytesMax, ring.commitBytesMax, pacer.burstBytes)
    );
  }

  #waitForCapacity(): Promise<void> {
    // Recovery points alone can fill the buffer, and they do not trigger a commit.
    this.#schedule(this.#collecting);
    return this.#capacity.wait();
  }

  /** Commits `buffer` at the end of this event loop turn, or after the running commit. */
  #schedule(buffer: CommitBuffer): void {
    buffer.isDue = true;
    if (this.#state !== "idle") return;
    this.#state = "scheduled";
    this.#options.clock.defer(this.#startScheduled);
  }

  readonly #startScheduled = (): void => {
    if (this.#state !== "scheduled") return;
    this.#state = "idle";
    this.#startCommit();
  };

  #waitUntilDurable(buffer: CommitBuffer): Promise<void> {
    this.#schedule(buffer);
    return new Promise((resolve, reject) => buffer.waiters.push({ resolve, reject }));
  }

  #startRecoveryPointTimer(): void {
    this.#recoveryPointTimer ??= this.#options.clock.setTimer(this.#options.tuning.markDelayMsMax, () => {
      this.#recoveryPointTimer = undefined;
      if (this.#state === "failed") return;
      this.#schedule(this.#collecting);
    });
  }

  #startCommit(): void {
    const buffer = this.#collecting;
    if (!buffer.isDue) return;
    const { clock, ring, stallDetector, pacer } = this.#options;
    this.#startedMs = clock.monotonicMs();
    stallDetector.commitStarted(this, this.#startedMs);
    if (!pacer.allowsCommit) {
      this.#state = "paced";
      return;
    }
    if (this.#pendingRecoveryPoints.size > 0) this.#putRecoveryPoints(buffer);
    const slot = buffer.length === 0 ? undefined : ring.allocate(buffer.length, buffer.firstLsn);
    if (slot === undefined && buffer.length > 0) {
      this.#state = "starved";
      this.#options.onStarved();
      return;
    }
    stallDetector.addBytes(buffer.length);
    pacer.committed(alignCommit(buffer.length));
    this.#commit(buffer, slot);
  }

  #commit(buffer: CommitBuffer, slot: RingSlot | undefined): void {
    this.#swap();
    for (let at = 0; at < buffer.members.length; at++) {
      const partition = buffer.members[at]!;
      partition.startCommit();
      slot?.file.newest.set(partition, partition.newestLsn);
    }
    this.#recoveryPointTimer?.cancel();
    this.#recoveryPointTimer = undefined;
    if (this.#pendingRecoveryPoints.size > 0) this.#startRecoveryPointTimer();
    const { metrics, generation, compression, onFailure } = this.#options;
    metrics.commits.add(1);
    metrics.framesPerCommit.observe(buffer.frames);
    metrics.bytesPerCommit.observe(buffer.length);
    const bytes = buffer.seal(generation, compression);
    const written = slot === undefined ? Promise.resolve() : this.#write(bytes, slot, 0);
    this.#inFlight = written.then(this.#complete, onFailure);
  }

  /**
   * Writes a group commit's bytes, starting at the index `from`, to their place in a journal file, and syncs the
   * file.
   */
  #write(bytes: Uint8Array, slot: RingSlot, from: number): Promise<void> {
    const { file } = slot.file;
    const { clock, metrics } = this.#options;
    const isLarge = bytes.length > syncWriteBytesMax;
    if (from === 0) metrics.syncs.add(1);
    try {
      if (!isLarge && file.writeAndSync !== undefined) return file.writeAndSync(bytes, slot.position);
      // Writing whole pages to the page cache synchronously is cheaper than using the thread pool.
      const budgetEndsMs = isLarge ? clock.monotonicMs() + stepBudgetMs : 0;
      for (let at = from; at < bytes.length; at += syncWriteBytesMax) {
        if (at > from && clock.monotonicMs() >= budgetEndsMs) return this.#writeNextTurn(bytes, slot, at);
        const piece = isLarge ? bytes.subarray(at, at + syncWriteBytesMax) : bytes;
        file.writeSync(piece, slot.position + at);
      }
      return file.sync();
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #writeNextTurn(bytes: Uint8Array, slot: RingSlot, from: number): Promise<void> {
    await turn(this.#options.clock);
    if (this.#state !== "failed") await this.#write(bytes, slot, from);
  }

  /** Finishes the running commit once it is durable: advances its partitions and notifies its waiters. */
  readonly #complete = (): void => {
    const { metrics, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    metrics.syncSeconds.observe((nowMs - this.#startedMs) / 1000);
    if (this.#state === "failed") return;
    const buffer = this.#spare;
    const { members, waiters, starts, recoveryPoints } = buffer;
    for (let at = 0; at < members.length; at++) members[at]!.completeCommit();
    // Must precede the callbacks, which could otherwise checkpoint stale log starts.
    if (starts.length + recoveryPoints.length > 0) buffer.applyPositions();
    buffer.clear();
    this.#options.stallDetector.commitEnded(this, nowMs);
    this.#state = "idle";
    // The next commit waits for the end of the turn, so its write does not delay these acks.
    if (this.#collecting.isDue) this.#schedule(this.#collecting);
    for (let at = 0; at < members.length; at++) members[at]!.segments.notifyDurable();
    if (waiters.length > 0) for (const { resolve } of waiters) resolve();
    this.#options.onCommit();
  };

  #swap(): void {
    const taken = this.#collecting;
    this.#collecting = this.#spare;
    this.#spare = taken;
    invariant(this.#collecting.frames === 0, "a commit started while another was running");
    this.#state = "running";
    this.#capacity.notify();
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
    const recoveryPoint = partition.synced;
    if (partition.drop !== undefined || !isNewer(recoveryPoint, partition.saved)) return;
    const at = buffer.put("mark", partition.bytes, this.#nextLsn++, markFrameBytes);
    writeMark(buffer.bytes, at, recoveryPoint);
    buffer.recoveryPoints.push({ partition, recoveryPoint });
  }
}

function diskFailed(): ClusterError {
  return new ClusterError("KAFKA_STORAGE_ERROR", "the disk failed; the log store is offline");
}

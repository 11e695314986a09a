// One partition's journal state: its newest frames, durable end and recovery point. No I/O; the
// committer and the flusher drive it. docs/formats/journal.md defines frames and LSNs.

import { InvariantError, invariant, type Offset, type PartitionId } from "@varve/model";
import type { LogPosition, SyncScope } from "../layout/position.ts";
import { CommitLoad } from "./commit-load.ts";
import { partitionBytes, type RecoveryPoint } from "./frame.ts";

/** The operations that the journal needs on a partition's segment files. */
export interface JournaledSegments {
  /** The position of the log's end in its segments. */
  readonly position: LogPosition;
  /** Syncs what was written before the call. @throws {DiskError} io. */
  sync(scope: SyncScope): Promise<LogPosition>;
  /** Called once `durableEnd` has advanced for every partition of a commit. */
  notifyDurable(): void;
}

/**
 * Tracks how far one partition's log is durable, synced and recorded as synced, and its newest entries (frames) in
 * the shared journal. Invariant: `saved ≤ synced ≤ durable ≤ position`, by offset and by journal sequence number
 * (LSN), except during a truncation. While a log writes no frames, `durable` may trail `synced` until a recovery
 * point after its last frame is saved. "Truncation" includes resets throughout.
 */
export class JournalPartition {
  readonly id: PartitionId;
  /** The partition's id, encoded for the headers of journal frames. */
  readonly bytes: Uint8Array;
  readonly segments: JournaledSegments;
  /**
   * Whether each append is made durable at once (`durability=fsync`). If not, appends are only synced in the
   * background.
   */
  isJournaled: boolean;
  /** Whether appends are committed by syncing the segments (direct commits) instead of by writing journal frames. */
  isDirect = false;
  readonly load: CommitLoad = new CommitLoad();

  /** The sequence number (LSN) of the partition's newest journal entry for an append, truncation or reset. */
  liveLsn: number;
  /**
   * The sequence number (LSN) of the newest journaled append, truncation or reset that the segments already
   * reflect. It trails `liveLsn` during a truncation.
   */
  appliedLsn: number;
  /** The position below which the log's data survives a power loss. */
  durable: RecoveryPoint;
  /** The position below which the log's segments are synced. */
  synced: RecoveryPoint;
  /**
   * The latest position up to which the segments are durably recorded as synced, in the journal or the checkpoint.
   * Recovery starts there.
   */
  saved: RecoveryPoint;
  /** The durable log start offset, and the sequence number (LSN) of the journal entry that set it. */
  start: { readonly offset: Offset; readonly lsn: number };
  /** The number of appended bytes that are neither journaled nor synced. */
  unjournaledBytes = 0;

  /**
   * The `CommitBuffer` that collects frames for the next group commit, if this partition has joined it. Only its
   * identity is used.
   */
  buffer: object | undefined;
  /** The position that becomes `durable` when the running commit completes. */
  committing: RecoveryPoint | undefined;
  /** How often the log has been truncated or reset. */
  truncations = 0;
  isTruncating = false;
  /**
   * The journal frame that deletes this log, and the deletion's progress: frame queued ("put"), frame durable, or
   * directory durably deleted ("gone").
   */
  drop: { readonly lsn: number; readonly state: "put" | "durable" | "gone" } | undefined;

  /**
   * Creates the journal state of an opened log.
   * @param recoveryPoint the log end, which must be synced.
   */
  constructor(
    id: PartitionId,
    segments: JournaledSegments,
    isJournaled: boolean,
    recoveryPoint: RecoveryPoint,
    start: { readonly offset: Offset; readonly lsn: number },
  ) {
    this.id = id;
    this.bytes = partitionBytes(id);
    this.segments = segments;
    this.isJournaled = isJournaled;
    this.liveLsn = recoveryPoint.coveredLsn;
    this.appliedLsn = recoveryPoint.coveredLsn;
    this.durable = recoveryPoint;
    this.synced = recoveryPoint;
    this.saved = recoveryPoint;
    this.start = start;
  }

  get durableEnd(): Offset {
    return this.durable.position.offset;
  }

  /** Whether appends are written to the journal. */
  get writesFrames(): boolean {
    return this.isJournaled && !this.isDirect;
  }

  /**
   * Whether recovery would replay journal entries of this partition, and truncate whatever follows them in its
   * segments.
   */
  get hasLiveFrames(): boolean {
    return this.liveLsn > this.saved.coveredLsn;
  }

  /**
   * Whether recovery can do without the partition's journal entries up to sequence number `lsn`, once a checkpoint
   * records how far its segments are synced.
   */
  isObsolete(lsn: number): boolean {
    if (this.drop !== undefined && lsn >= this.drop.lsn) return this.drop.state === "gone";
    return this.synced.coveredLsn >= lsn || (this.drop !== undefined && this.drop.state !== "put");
  }

  /**
   * Whether syncing the segments now would let recovery do without the partition's journal entries up to sequence
   * number `lsn`.
   */
  canCover(lsn: number): boolean {
    if (this.writesFrames) return this.durable.coveredLsn >= lsn;
    return !this.isTruncating && this.appliedLsn >= lsn;
  }

  /** The sequence number (LSN) of the partition's newest journal entry that keeps a journal file in use. */
  get newestLsn(): number {
    return this.drop?.lsn ?? this.liveLsn;
  }

  /** Returns the current end of the segments, as the recovery point that a sync now would give. */
  currentEnd(): RecoveryPoint {
    return { position: this.segments.position, coveredLsn: this.appliedLsn };
  }

  /** Records that an append was queued for the journal with sequence number `lsn`. */
  appended(lsn: number): void {
    this.liveLsn = lsn;
    this.appliedLsn = lsn;
  }

  /**
   * Records that a truncation or reset was queued for the journal with sequence number `lsn`. The segments change
   * once that entry is durable.
   */
  beginTruncation(lsn: number): void {
    this.liveLsn = lsn;
    this.isTruncating = true;
  }

  /** Records that the segments have been truncated. */
  truncationApplied(): void {
    this.appliedLsn = this.liveLsn;
    this.isTruncating = false;
    this.truncations++;
    const currentEnd = this.currentEnd();
    if (this.writesFrames || currentEnd.position.offset < this.durableEnd) this.durable = currentEnd;
    // Synced data may have been removed. The saved recovery point stays valid, because the
    // truncation's frame comes after it.
    this.synced = this.saved;
  }

  /**
   * Notes the log end that the starting group commit will make durable. There is none if the log is about to be
   * truncated, or if its appends write no journal frames.
   */
  startCommit(): void {
    this.buffer = undefined;
    if (this.writesFrames) this.load.commitStarted();
    this.committing = this.isTruncating || !this.writesFrames ? undefined : this.currentEnd();
  }

  /** Advances the durable end after the commit's fsync. */
  completeCommit(): void {
    if (this.drop?.state === "put" && this.buffer === undefined) this.drop = { lsn: this.drop.lsn, state: "durable" };
    if (this.committing === undefined) return;
    const { offset } = this.committing.position;
    if (offset < this.durableEnd)
      throw new InvariantError(`durable end moved back from ${this.durableEnd} to ${offset}`);
    this.durable = this.committing;
    this.committing = undefined;
  }

  /**
   * Records that the segments are synced up to `recoveryPoint`. If the partition's appends go through the journal,
   * it must not be above `durable`.
   */
  syncedUpTo(recoveryPoint: RecoveryPoint): void {
    if (isNewer(recoveryPoint, this.synced)) this.synced = recoveryPoint;
    // Recovery keeps the synced tail of a log only if none of its frames is live.
    if (!this.writesFrames && !this.hasLiveFrames) this.#advanceToSynced();
  }

  /** Records that `recoveryPoint` is now stored durably, in the journal or the checkpoint. */
  savedUpTo(recoveryPoint: RecoveryPoint): void {
    if (isNewer(recoveryPoint, this.saved)) this.saved = recoveryPoint;
    this.syncedUpTo(recoveryPoint);
  }

  #advanceToSynced(): void {
    invariant(!this.hasLiveFrames, "a direct commit acks data that recovery would truncate");
    if (!isNewer(this.synced, this.durable)) return;
    this.durable = this.synced;
    // A checkpoint can overtake the commit of the partition's last frames.
    this.committing = undefined;
    this.segments.notifyDurable();
  }
}

/**
 * Whether `recoveryPoint` is later than `other`. It compares journal sequence numbers first and then offsets,
 * since a truncation raises the former, and between truncations offsets only rise.
 */
export function isNewer(recoveryPoint: RecoveryPoint, other: RecoveryPoint): boolean {
  return (
    recoveryPoint.coveredLsn > other.coveredLsn ||
    (recoveryPoint.coveredLsn === other.coveredLsn && recoveryPoint.position.offset > other.position.offset)
  );
}

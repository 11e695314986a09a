// The frames and waiters of one group commit. Two buffers alternate: one collects while the other
// is written. Their memory is reused.

import { appended, type Compression, type Generation, type Offset } from "@varve/model";
import { alignCommit, type FrameKind, type RecoveryPoint, sealFrame, writeFrameHeader } from "./frame.ts";
import type { JournalPartition } from "./journal-partition.ts";

/** The initial size of a group commit's buffer, to which it shrinks when the journal is idle. */
export const commitBufferBytesMin = 65_536;

/** A caller waiting for the commit to be durable. */
export interface CommitWaiter {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class CommitBuffer {
  bytes: Uint8Array = new Uint8Array(commitBufferBytesMin);
  length = 0;
  frames = 0;
  firstLsn = 0;
  /**
   * Whether the buffer holds something that needs a group commit. Recovery points alone do not, since they can
   * wait for a later commit.
   */
  isDue = false;
  /** The partitions that have an append, a truncation or another change in this group commit. */
  members: JournalPartition[] = [];
  readonly recoveryPoints: { readonly partition: JournalPartition; readonly recoveryPoint: RecoveryPoint }[] = [];
  /** Log starts that take effect once the commit is durable. */
  readonly starts: { readonly partition: JournalPartition; readonly offset: Offset; readonly lsn: number }[] = [];
  waiters: CommitWaiter[] = [];

  /**
   * Reserves space in the buffer for one journal entry (a frame), and writes its header. The caller writes the
   * payload.
   * @returns the frame's byte position.
   */
  put(kind: FrameKind, partition: Uint8Array, lsn: number, frameBytes: number): number {
    const at = this.length;
    if (at + frameBytes > this.bytes.length) this.#grow(at + frameBytes);
    if (this.frames === 0) this.firstLsn = lsn;
    writeFrameHeader(this.bytes, at, kind, partition, lsn, frameBytes);
    this.length = at + frameBytes;
    this.frames++;
    return at;
  }

  /** Notes that `partition` has a journal entry in this group commit. */
  join(partition: JournalPartition): void {
    if (partition.buffer === this) return;
    partition.buffer = this;
    this.members = appended(this.members, partition);
  }

  /**
   * Fills in the checksums of the buffered journal entries, and pads them to a page boundary. A partial write to
   * an uncached page would make the kernel read it first, blocking the event loop.
   * @returns the bytes to write.
   */
  seal(generation: Generation, compression: Compression): Uint8Array {
    for (let at = 0; at < this.length;) at = sealFrame(this.bytes, at, generation, this.firstLsn, compression);
    return this.bytes.subarray(0, alignCommit(this.length)).fill(0, this.length);
  }

  /** Gives the partitions their log starts and recovery points, once the commit is durable. */
  applyPositions(): void {
    for (const { partition, offset, lsn } of this.starts) partition.start = { offset, lsn };
    for (const { partition, recoveryPoint } of this.recoveryPoints) partition.savedUpTo(recoveryPoint);
  }

  clear(): void {
    this.length = 0;
    this.frames = 0;
    this.firstLsn = 0;
    this.isDue = false;
    this.members = [];
    this.recoveryPoints.length = 0;
    this.starts.length = 0;
    this.waiters = [];
  }

  /** Releases memory left over from large commits. */
  shrink(): void {
    if (this.length === 0 && this.bytes.length > commitBufferBytesMin)
      this.bytes = new Uint8Array(commitBufferBytesMin);
  }

  #grow(bytes: number): void {
    const grown = new Uint8Array(Math.max(alignCommit(bytes), 2 * this.bytes.length));
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
  }
}

// Decides when a commit syncs the segments instead of the journal: with few partitions and many
// bytes, one fsync per partition is cheaper than writing the data twice.

import type { CommitBuffer } from "./commit-buffer.ts";

/**
 * @param commitBytesMax the largest commit a journal file can hold; a larger one must be direct.
 * @param bytesPerPartitionMin see `JournalTuning.directBytesPerPartitionMin`.
 */
export function isDirectCommit(buffer: CommitBuffer, commitBytesMax: number, bytesPerPartitionMin: number): boolean {
  if (buffer.hasControl || buffer.batchBytes === 0) return false;
  if (buffer.length > commitBytesMax) return true;
  return !buffer.recoveryPointsAreDue && buffer.batchBytes >= bytesPerPartitionMin * buffer.members.length;
}

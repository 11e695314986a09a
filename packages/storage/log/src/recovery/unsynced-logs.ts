// Finds and restores new logs whose directory a crash left missing or incomplete. Until its first
// sync, a log is durable only through the journal and the checkpoint.
// Rules: docs/formats/journal.md, "Creating a log".

import type { PartitionId } from "@varve/model";
import { type Disk, DiskError } from "@varve/runtime";
import type { RecoveryCheckpoint } from "../directory/checkpoint.ts";
import { type FoundPartition, parseDirectoryName } from "../directory/partition-directory.ts";
import { writePartitionMetadata } from "../directory/partition-metadata.ts";
import type { Frame } from "../journal/frame.ts";

/**
 * Tracks the logs whose recovery point is still at offset 0. Recovery trusts nothing in their files, so it can
 * recreate their directories. Journal entries must be added in the order of their sequence numbers.
 */
export class UnsyncedLogs {
  readonly #checkpointed: RecoveryCheckpoint["recoveryPoints"];
  /**
   * For each never-synced log, by partition key: the sequence number (LSN) above which journal entries belong to
   * it.
   */
  readonly #incarnations = new Map<string, number>();

  constructor({ recoveryPoints }: RecoveryCheckpoint) {
    this.#checkpointed = recoveryPoints;
    for (const [key, { position, coveredLsn }] of recoveryPoints)
      if (position.offset === 0) this.#incarnations.set(key, coveredLsn);
  }

  add(frame: Frame): void {
    if (frame.lsn <= (this.#checkpointed.get(frame.key)?.coveredLsn ?? 0)) return;
    if (frame.kind === "create") this.#incarnations.set(frame.key, frame.lsn);
    else if (frame.kind === "drop" || (frame.kind === "mark" && frame.recoveryPoint.position.offset > 0))
      this.#incarnations.delete(frame.key);
  }

  /** Lists the logs that were never synced, except those with these keys. */
  except(keys: ReadonlySet<string>): readonly FoundPartition[] {
    return [...this.#incarnations]
      .filter(([key]) => !keys.has(key))
      .map(([key, incarnation]) => ({ id: parseDirectoryName(key) as PartitionId, key, incarnation }));
  }
}

/**
 * Creates a log's directory if it is missing, and writes its partition.metadata. Any segments in it stay. The
 * caller syncs it and the data directory.
 */
export async function restoreDirectory(disk: Disk, { id, key, incarnation }: FoundPartition): Promise<void> {
  try {
    await disk.makeDirectory(key);
  } catch (error) {
    if (!(error instanceof DiskError) || error.kind !== "exists") throw error;
  }
  await writePartitionMetadata(disk, key, id, undefined, incarnation);
}

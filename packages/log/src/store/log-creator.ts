// Creates a new log's directory atomically with respect to crashes, and rolls back failed attempts.

import { ClusterError, offsetZero, type PartitionId, type TopicConfig } from "@varve/model";
import type { Disk } from "@varve/runtime";
import { holdsRecords, markDirectoryIncomplete, removePartitionDirectory } from "../directory/partition-directory.ts";
import { partitionMetadataFile, writePartitionMetadata } from "../directory/partition-metadata.ts";
import { isTransient, settleUnlessFatal } from "../io/disk-errors.ts";
import type { Journal } from "../journal/journal.ts";
import type { SegmentContext } from "../segments/context.ts";
import { createSegmentedLog } from "../segments/disk-segmented-log.ts";
import type { SegmentedLog } from "../segments/segmented-log.ts";

export interface CreatedLog {
  readonly segments: SegmentedLog;
  /** The LSN of the log's `create` frame. */
  readonly incarnation: number;
}

export class LogCreator {
  readonly #disk: Disk;
  readonly #context: SegmentContext;
  readonly #journal: Pick<Journal, "create">;
  /**
   * Directories whose rollback is not durable yet. It is retried on the next attempt or at
   * shutdown.
   */
  readonly #leftovers = new Set<string>();

  constructor(disk: Disk, context: SegmentContext, journal: Pick<Journal, "create">) {
    this.#disk = disk;
    this.#context = context;
    this.#journal = journal;
  }

  /**
   * Durable when it resolves.
   * @throws {ClusterError} KAFKA_STORAGE_ERROR if the directory already holds records.
   * @throws {DiskError}
   */
  async create(id: PartitionId, key: string, topicName: string, config: TopicConfig): Promise<CreatedLog> {
    const disk = this.#disk;
    // Check only this directory: listing all of them would slow down with every partition.
    if (await holdsRecords(disk, key)) {
      throw new ClusterError(
        "KAFKA_STORAGE_ERROR",
        `${key} holds records but no ${partitionMetadataFile}; move the directory away, or restore the file and restart`,
      );
    }
    await removePartitionDirectory(disk, key);
    // Otherwise power loss could bring back a directory older than the new `create` frame.
    if (this.#leftovers.has(key)) await disk.syncDirectory("");
    this.#leftovers.delete(key);
    const incarnation = await this.#journal.create(id);
    await disk.makeDirectory(key);
    let segments: SegmentedLog | undefined;
    try {
      segments = await createSegmentedLog(this.#context, key, config, offsetZero);
      await segments.sync();
      await writePartitionMetadata(disk, key, id, topicName, incarnation);
      await disk.syncDirectory("");
    } catch (error) {
      if (isTransient(error)) await this.#rollBack(key, segments);
      throw error;
    }
    return { segments, incarnation };
  }

  /** Removes the leftovers of failed attempts. */
  async clear(): Promise<void> {
    for (const key of this.#leftovers) await removePartitionDirectory(this.#disk, key);
    if (this.#leftovers.size > 0) await this.#disk.syncDirectory("");
  }

  /** Cleans up now, because the topic may be deleted before any retry. */
  async #rollBack(key: string, segments: SegmentedLog | undefined): Promise<void> {
    const disk = this.#disk;
    this.#leftovers.add(key);
    try {
      // Remove partition.metadata even if the rest fails: startup deletes incomplete directories.
      await settleUnlessFatal([markDirectoryIncomplete(disk, key), segments?.drop() ?? removePartitionDirectory(disk, key)]);
      await disk.syncDirectory("");
      this.#leftovers.delete(key);
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
  }
}

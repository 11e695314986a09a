// Creates new logs, and rolls back failed attempts. A log exists once its `create` frame is durable;
// its first sync completes its directory. Rules: docs/formats/journal.md, "Creating a log".

import { ClusterError, offsetZero, type PartitionId, type TopicConfig } from "@varve/model";
import { type Disk, DiskError, Semaphore } from "@varve/runtime";
import type { PartitionRecoveryPoint } from "../directory/checkpoint.ts";
import { DirectoryEntries } from "../directory/directory-entries.ts";
import { holdsRecords, markDirectoryIncomplete, removePartitionDirectory } from "../directory/partition-directory.ts";
import { partitionMetadataFile, writePartitionMetadata } from "../directory/partition-metadata.ts";
import { isTransient, settleUnlessFatal } from "../io/disk-errors.ts";
import type { Journal } from "../journal/journal.ts";
import { createSegmentedLog } from "../segmented-log/disk-segmented-log.ts";
import type { SegmentedLog } from "../segmented-log/segmented-log.ts";
import type { SegmentContext } from "../segments/state/context.ts";

/** The most new logs that are synced concurrently. Each takes a descriptor, and threads that commits need. */
const creationSyncsAtOnceMax = 16;

export interface NewLog {
  readonly id: PartitionId;
  readonly key: string;
  readonly topicName: string;
  readonly config: TopicConfig;
  /**
   * Whether recovery could restore the new log's directory from the journal. If not, the directory is synced
   * before the log is used.
   */
  readonly isRestorable: boolean;
  /** Whether the log's directory may be created as late as its first sync. It applies only if `isRestorable`. */
  readonly mayDefer: boolean;
}

export class LogCreator {
  readonly #disk: Disk;
  readonly #context: SegmentContext;
  readonly #journal: Pick<Journal, "create">;
  readonly #entries: DirectoryEntries;
  readonly #syncs = new Semaphore(creationSyncsAtOnceMax);
  /** The new logs whose creation is in the journal, but that the store has not added to its map of logs yet. */
  readonly #unregistered = new Map<string, PartitionRecoveryPoint>();
  /**
   * The directories of failed creations whose removal is not durable yet. The removal is retried on the next
   * attempt or at shutdown.
   */
  readonly #leftovers = new Set<string>();

  /** The partition directories that were incomplete at startup. Those with records may still exist. */
  readonly #incomplete: ReadonlySet<string>;

  constructor(disk: Disk, context: SegmentContext, journal: Pick<Journal, "create">, incomplete: readonly string[]) {
    this.#incomplete = new Set(incomplete);
    this.#disk = disk;
    this.#context = context;
    this.#journal = journal;
    this.#entries = new DirectoryEntries(disk);
  }

  /**
   * Creates a log, which survives a power loss when this resolves.
   * @param register adds the log to those that checkpoints list. `incarnation` is the sequence number of the
   * journal entry that created it.
   * @throws {ClusterError} KAFKA_STORAGE_ERROR if the directory already holds records.
   * @throws {DiskError}
   */
  async create<Log>(log: NewLog, register: (segments: SegmentedLog, incarnation: number) => Log): Promise<Log> {
    const { id, key, topicName, config, isRestorable, mayDefer } = log;
    const isDeferred = mayDefer && isRestorable && !this.#leftovers.has(key) && !this.#incomplete.has(key);
    let entry = isDeferred ? undefined : await this.#makeDirectory(key);
    const make = async () => {
      if (entry !== undefined) return;
      await this.#disk.makeDirectory(key);
      entry = this.#entries.added();
    };
    let incarnation = 0;
    const complete = () =>
      settleUnlessFatal([
        writePartitionMetadata(this.#disk, key, id, topicName, incarnation),
        this.#entries.sync(entry!),
      ]);
    let segments: SegmentedLog | undefined;
    try {
      const created = await createSegmentedLog(this.#context, key, config, offsetZero, {
        make: isDeferred ? make : undefined,
        complete,
      });
      segments = created;
      // The frame follows the steps that can be rejected, or recovery would restore a failed log.
      incarnation = await this.#journal.create(id, (coveredLsn) => {
        if (isRestorable) this.#unregistered.set(key, { id, position: created.position, coveredLsn });
      });
      if (!isRestorable) await this.#syncs.run(() => created.sync());
      return register(created, incarnation);
    } catch (error) {
      if (isTransient(error)) await this.#rollBack(key, segments);
      throw error;
    } finally {
      this.#unregistered.delete(key);
    }
  }

  /**
   * Returns the logs that are still being created and whose creation was journaled below the sequence number
   * `floorLsn`. A checkpoint at `floorLsn` must list them, because it makes those journal entries obsolete.
   */
  unregisteredBelow(floorLsn: number): readonly (readonly [key: string, PartitionRecoveryPoint])[] {
    return [...this.#unregistered].filter(([, { coveredLsn }]) => coveredLsn < floorLsn);
  }

  /** Removes the directories that failed creations have left. */
  async clear(): Promise<void> {
    for (const key of this.#leftovers) await removePartitionDirectory(this.#disk, key);
    if (this.#leftovers.size > 0) await this.#disk.syncDirectory("");
  }

  /**
   * Creates a log's directory.
   * @returns the number of its entry in the data directory, for `DirectoryEntries.sync`.
   */
  async #makeDirectory(key: string): Promise<number> {
    if (this.#leftovers.has(key)) await this.#removeLeftover(key);
    try {
      await this.#disk.makeDirectory(key);
    } catch (error) {
      if (!(error instanceof DiskError) || error.kind !== "exists") throw error;
      await this.#removeLeftover(key);
      await this.#disk.makeDirectory(key);
    }
    return this.#entries.added();
  }

  async #removeLeftover(key: string): Promise<void> {
    const disk = this.#disk;
    if (await holdsRecords(disk, key)) {
      throw new ClusterError(
        "KAFKA_STORAGE_ERROR",
        `${key} holds records but no ${partitionMetadataFile}; move the directory away, or restore the file and restart`,
      );
    }
    this.#leftovers.add(key);
    await removePartitionDirectory(disk, key);
    // Otherwise power loss could bring back a directory older than the new `create` frame.
    await disk.syncDirectory("");
    this.#leftovers.delete(key);
  }

  /** Removes what a failed creation has made. It does so at once, because the topic may be deleted before any retry. */
  async #rollBack(key: string, segments: SegmentedLog | undefined): Promise<void> {
    const disk = this.#disk;
    this.#leftovers.add(key);
    try {
      // Remove partition.metadata even if the rest fails: startup deletes incomplete directories.
      await settleUnlessFatal([
        markDirectoryIncomplete(disk, key),
        segments?.drop() ?? removePartitionDirectory(disk, key),
      ]);
      await disk.syncDirectory("");
      this.#leftovers.delete(key);
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
  }
}

// Implements `LogStore`: creates and deletes logs, and handles disk errors.

import {
  ClusterError,
  type Failure,
  type Generation,
  type PartitionId,
  partitionKey,
  type TopicConfig,
  type TopicId,
} from "@varve/model";
import { DiskError, sleep } from "@varve/runtime";
import type { Deferral } from "../deferral/deferral.ts";
import { emptyLogBytes } from "../deferral/deferred-writes.ts";
import { raiseFormat } from "../directory/identity.ts";
import { markDirectoryIncomplete } from "../directory/partition-directory.ts";
import { isTransient } from "../io/disk-errors.ts";
import { Journal } from "../journal/journal.ts";
import { defaultTuning } from "../journal-tuning.ts";
import { StoreIndexes } from "../keys/store-indexes.ts";
import type { PartitionLog, WriteClass } from "../log.ts";
import type { OffsetRange } from "../log-repair.ts";
import type { CompactionGate, ExpiryGate, LogStore, LogStoreIdentity } from "../log-store.ts";
import { JournaledLog } from "../partition-log/journaled-log.ts";
import type { JournaledLogOptions } from "../partition-log/options.ts";
import type { RecoveredLog } from "../recovery/recovery.ts";
import { readQuarantined } from "../repair/read-quarantined.ts";
import type { SegmentedLog } from "../segmented-log/segmented-log.ts";
import { CheckpointWriter } from "./checkpoint-writer.ts";
import { LogCleaner } from "./log-cleaner.ts";
import { LogCreator } from "./log-creator.ts";
import { LogIndex } from "./log-index.ts";
import { Maintenance } from "./maintenance.ts";
import type { OpenedDirectory } from "./opened-directory.ts";
import { SpaceMonitor } from "./space-monitor.ts";
import { StoreShutdown } from "./store-shutdown.ts";

/** The backoff before a log's deletion is retried after a transient disk error. */
const dropRetryMs = 1_000;

export class JournaledLogStore implements LogStore {
  readonly identity: LogStoreIdentity;
  readonly startedClean: boolean;
  readonly keyIndexes: StoreIndexes;
  #mayLackUnsynced: boolean;
  readonly #opened: OpenedDirectory;
  readonly #logs = new Map<string, JournaledLog>();
  readonly #index = new LogIndex();
  readonly #logOptions: JournaledLogOptions;
  /** Logs being created or deleted. */
  readonly #changing = new Map<string, Promise<unknown>>();
  readonly #journal: Journal;
  readonly #space: SpaceMonitor;
  readonly #deferral: Deferral;
  readonly #maintenance: Maintenance;
  readonly #creator: LogCreator;
  readonly #checkpoints: CheckpointWriter;
  readonly #shutdown: StoreShutdown;
  #raisingFormat: Promise<void> | undefined;
  #isFormatRaised: boolean;
  #lostLogs: readonly PartitionId[];
  /**
   * The keys of the partitions whose logs were recorded as missing at startup. That record stays on disk until
   * shutdown.
   */
  readonly #lostKeys: ReadonlySet<string>;
  #state: "open" | "closing" | "closed" | "failed" = "open";
  /** The fatal disk error, if any. */
  #failure: DiskError | undefined;
  #onSyncStall: () => void = () => {};

  private constructor(opened: OpenedDirectory, journal: Journal) {
    const { ports, options } = opened;
    const onFailure = (error: unknown) => this.#fail(error);
    this.identity = opened.identity;
    this.startedClean = opened.startedClean;
    this.#mayLackUnsynced = opened.mayLackUnsynced;
    this.#opened = opened;
    this.#journal = journal;
    this.#deferral = opened.context.deferral;
    this.#creator = new LogCreator(ports.disk, opened.context, journal, opened.incomplete);
    this.#isFormatRaised = opened.isFormatRaised;
    this.#lostLogs = opened.recovery.lost;
    this.#lostKeys = new Set(opened.recovery.lost.map(partitionKey));
    this.#checkpoints = new CheckpointWriter(opened, this.#logs, this.#creator);
    this.#space = new SpaceMonitor({
      ...ports,
      freeBytesMin: options.diskFreeBytesMin,
      owedBytes: () => this.#deferral.writes.diskBytes,
      onRetry: () => this.#resumeWrites(),
      onFailure,
    });
    this.#deferral.endRecovery({
      generation: opened.generation,
      freeBytesMin: options.diskFreeBytesMin,
      hasSpaceFor: (files) => this.#space.rejection === undefined && this.#space.freeFiles > files,
      logCount: () => this.#logs.size + this.#changing.size,
      isStoreOpen: () => this.#state === "open",
      onFailure,
    });
    const hasSpace = () => this.#space.rejection === undefined;
    this.keyIndexes = new StoreIndexes({ ...ports, files: opened.context.files, hasSpace });
    this.#logOptions = {
      journal,
      keyIndexes: this.keyIndexes,
      clock: ports.clock,
      compression: ports.compression,
      // As for compaction, half of the reserve is available.
      repairFreeBytesMin: options.diskFreeBytesMin / 2,
      rejection: (writeClass) => this.#space.rejectionOf(writeClass),
      onAppended: (bytes, writeClass) => this.#space.appended(bytes, writeClass),
      onOversized: (id, excessBytes) => this.#maintenance.retainEarly(this.#logs.get(partitionKey(id)), excessBytes),
      onTransientError: (error) => this.#space.onTransientError(error),
      onBusy: (id) => {
        const log = this.#logs.get(partitionKey(id));
        if (log !== undefined) this.#index.markBusy(log);
      },
      onFailure,
    };
    const logs = () => this.#logs.values();
    const cleaner =
      options.cleaner &&
      new LogCleaner({ ...ports, ...options, ...options.cleaner, logs, raiseFormat: () => this.raiseFormat() });
    this.#maintenance = new Maintenance({
      ...ports,
      ...options,
      cleaner,
      logs,
      writeFiles: opened.context.writeFiles,
      checkSpace: () => this.#space.checkInBackground(),
      onFailure,
    });
    this.#shutdown = new StoreShutdown({
      opened,
      store: this,
      logs: this.#logs,
      changing: this.#changing,
      journal,
      space: this.#space,
      maintenance: this.#maintenance,
      creator: this.#creator,
      checkpoints: this.#checkpoints,
    });
  }

  /**
   * Starts the store on an opened directory. Its first checkpoint, durable when this resolves, makes all older
   * journal frames obsolete.
   * @param recovered the logs, which are already durable.
   */
  static async start(opened: OpenedDirectory, recovered: readonly RecoveredLog[]): Promise<JournaledLogStore> {
    const { ports, options, recovery, generation } = opened;
    const { nextLsn } = recovery;
    const holder: { store?: JournaledLogStore } = {};
    const journal = await Journal.open(ports, {
      files: options.journalFiles,
      fileBytes: options.journalFileBytes,
      waitingBytesMax: options.journalWaitingBytesMax,
      diskFreeBytesMin: options.diskFreeBytesMin,
      logCount: () => holder.store!.#logs.size,
      tuning: { ...defaultTuning, ...options.tuning },
      generation,
      nextLsn,
      saveCheckpoint: (floorLsn) => holder.store!.#checkpoints.save(floorLsn),
      onTransientError: (error) => holder.store!.#onJournalError(error),
      onStall: () => holder.store!.#onSyncStall(),
      onFailure: (error) => holder.store!.#fail(error),
    });
    const store = new JournaledLogStore(opened, journal);
    holder.store = store;
    for (const { id, segments } of recovered) store.#add(id, segments, options.configOf(id), nextLsn - 1);
    await store.#checkpoints.save(() => nextLsn);
    return store;
  }

  get mayLackUnsynced(): boolean {
    return this.#mayLackUnsynced;
  }

  get generations(): readonly Generation[] {
    return this.#opened.generations;
  }

  get lostLogs(): readonly PartitionId[] {
    return this.#lostLogs;
  }

  markLossReported(): void {
    this.#mayLackUnsynced = false;
    this.#lostLogs = [];
  }

  isCorrupt(id: PartitionId): boolean {
    return this.#logs.get(partitionKey(id))?.isCorrupt === true;
  }

  gateExpiry(gateOf: (id: PartitionId) => ExpiryGate | undefined): void {
    this.#maintenance.gateOf = gateOf;
  }

  storeWriteTimes(): void {
    this.#opened.context.storesWriteTimes = true;
  }

  gateCompaction(gate: CompactionGate): void {
    this.#maintenance.compactionGate = gate;
  }

  onCorruption(listener: (id: PartitionId) => void): void {
    this.#opened.context.onCorruption = (directory) => {
      const log = this.#logs.get(directory);
      if (log !== undefined) listener(log.id);
    };
    for (const log of this.#logs.values()) if (log.isCorrupt) listener(log.id);
  }

  /** Starts background work, once the data directory is ready for appends. */
  async startBackgroundTasks(): Promise<void> {
    await this.#deferral.createBallast([...this.#logs.values()].some(({ segments }) => segments.isDirty));
    if (this.#failure !== undefined) throw this.#failure;
    await this.#space.check();
    this.#journal.startBackgroundTasks();
    this.#maintenance.start();
  }

  *logs(topicId?: TopicId): Iterable<PartitionLog> {
    for (const log of topicId === undefined ? this.#logs.values() : this.#index.ofTopic(topicId))
      if (this.#changing.size === 0 || !this.#changing.has(partitionKey(log.id))) yield log;
  }

  takeBusy(): readonly PartitionLog[] {
    return this.#index.takeBusy();
  }

  get(id: PartitionId): PartitionLog | undefined {
    const key = partitionKey(id);
    return this.#changing.has(key) ? undefined : this.#logs.get(key);
  }

  create(
    id: PartitionId,
    topicName: string,
    config: TopicConfig,
    writeClass: WriteClass = "user",
  ): Promise<PartitionLog> {
    const key = partitionKey(id);
    if (this.#logs.has(key))
      throw new ClusterError("TOPIC_ALREADY_EXISTS", `partition ${key} already has a log on this broker`);
    return this.#change(key, () => this.#create(id, key, topicName, config, writeClass));
  }

  readQuarantined(id: PartitionId, range: OffsetRange): Promise<readonly Uint8Array[]> {
    return readQuarantined(this.#opened.context, partitionKey(id), range);
  }

  drop(id: PartitionId): Promise<void> {
    const key = partitionKey(id);
    return this.#change(key, async () => {
      const log = this.#logs.get(key);
      if (log === undefined) throw new ClusterError("UNKNOWN_TOPIC_ID", `partition ${key} has no log on this broker`);
      while (!(await this.#tryRemove(log, key))) await sleep(this.#opened.ports.clock, dropRetryMs);
      // Later checkpoints omit the log, so only now may its `drop` frame be released.
      this.#logs.delete(key);
      this.#index.delete(log);
      this.#journal.releaseDropped(log.partition);
    });
  }

  /**
   * Tries once to delete a log. The journal cannot reuse the file that records the deletion until the log's files
   * are gone. So the store must do the retrying, because the caller's retry could queue behind tasks that wait for
   * the journal.
   * @returns false if the deletion should be retried.
   */
  async #tryRemove(log: JournaledLog, key: string): Promise<boolean> {
    const { disk } = this.#opened.ports;
    try {
      await log.drop(() => markDirectoryIncomplete(disk, key));
      await disk.syncDirectory("");
      return true;
    } catch (error) {
      const cause = error instanceof ClusterError ? error.cause : error;
      if (log.partition.drop === undefined || !isTransient(cause)) throw error;
      if (this.#state === "open") return false;
      // Recovery will finish the deletion at the next startup.
      this.#shutdown.abort(cause);
      throw error;
    }
  }

  get writeRejection(): Failure | undefined {
    return this.#space.rejection;
  }

  rejectionOf(writeClass: WriteClass): Failure | undefined {
    return this.#space.rejectionOf(writeClass);
  }

  get descriptorShortage(): string | undefined {
    return this.#space.descriptorShortage;
  }

  get syncStall(): Failure | undefined {
    return this.#journal.stall;
  }

  get producerUsage(): LogStore["producerUsage"] {
    return this.#opened.context.producerBudget;
  }

  get commitTotals(): LogStore["commitTotals"] {
    return this.#journal.commitTotals;
  }

  get oldestPendingRead(): number | undefined {
    return this.#opened.context.files.oldestPendingRead;
  }

  probeDisk(): Promise<void> | undefined {
    return this.#journal.probeDisk();
  }

  onSyncStall(listener: () => void): void {
    this.#onSyncStall = listener;
  }

  raiseFormat(): Promise<void> {
    this.#deferral.allowMarker();
    this.#deferral.noteLogCount(this.#logs.size);
    this.#raisingFormat ??= raiseFormat(this.#opened.ports.disk, this.identity).then(
      () => {
        this.#isFormatRaised = true;
      },
      (error: unknown) => {
        this.#raisingFormat = undefined;
        if (!isTransient(error)) this.#fail(error);
        throw error;
      },
    );
    return this.#raisingFormat;
  }

  async close(): Promise<void> {
    if (this.#state !== "open") return;
    this.#state = "closing";
    try {
      await this.#shutdown.cleanly();
    } catch (error) {
      const cause = error instanceof ClusterError ? error.cause : error;
      if (!(cause instanceof DiskError)) throw error;
      if (isTransient(cause)) await this.#shutdown.uncleanly(cause);
      else this.#fail(cause);
    }
    await this.#raisingFormat?.catch(() => {});
    await this.#deferral.awaitMarker();
    if (this.#failure !== undefined) throw this.#failure;
    this.#state = "closed";
    await this.#opened.lock.release();
  }

  async #create(
    id: PartitionId,
    key: string,
    topicName: string,
    config: TopicConfig,
    writeClass: WriteClass,
  ): Promise<PartitionLog> {
    const rejection = this.#space.rejectionOf(writeClass);
    if (rejection !== undefined) throw new ClusterError(rejection.code, rejection.message);
    this.#deferral.noteLogCount(this.#logs.size + this.#changing.size);
    // Releases that open format 1 restore no directories, and no release restores a lost log's.
    const isRestorable = this.#isFormatRaised && !this.#lostKeys.has(key);
    const preparing = isRestorable ? this.#deferral.prepareCreation(config) : undefined;
    if (preparing !== undefined) await preparing;
    const mayDefer = this.#deferral.admitsCreation(config);
    if (mayDefer || this.#space.rejection !== undefined) this.#space.appended(emptyLogBytes, writeClass);
    return this.#creator.create({ id, key, topicName, config, isRestorable, mayDefer }, (segments, incarnation) => {
      const log = this.#add(id, segments, config, incarnation);
      if (segments.isDirty) this.#journal.syncLater(log.partition);
      this.#deferral.noteLogCount(this.#logs.size);
      return log;
    });
  }

  #add(id: PartitionId, segments: SegmentedLog, config: TopicConfig, coveredLsn: number): JournaledLog {
    const recoveryPoint = { position: segments.position, coveredLsn };
    const start = { offset: segments.logStart, lsn: coveredLsn };
    const log = new JournaledLog({ id, segments, config, recoveryPoint, start }, this.#logOptions);
    this.#index.add(log);
    this.#logs.set(partitionKey(id), log);
    return log;
  }

  /** Runs a log's creation or deletion, at most one per key. */
  async #change<Value>(key: string, change: () => Promise<Value>): Promise<Value> {
    if (this.#state !== "open") throw new ClusterError("BROKER_NOT_AVAILABLE", "the broker is shutting down");
    if (this.#changing.has(key))
      throw new ClusterError("KAFKA_STORAGE_ERROR", `partition ${key} is being created or deleted`);
    const running = change();
    this.#changing.set(key, running);
    try {
      return await running;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (!isTransient(error)) this.#fail(error);
      this.#space.noteShortage(error);
      throw new ClusterError("KAFKA_STORAGE_ERROR", `partition ${key}: ${error.message}`, { cause: error });
    } finally {
      this.#changing.delete(key);
    }
  }

  #resumeWrites(): void {
    this.#journal.retryFreeing();
    for (const log of this.#logs.values()) log.resumeWrites().catch((error: unknown) => this.#fail(error));
  }

  #onJournalError(error: DiskError): void {
    this.#space.onTransientError(error);
    if (this.#journal.isStuck) this.#shutdown.abort(error);
  }

  /** Takes the store offline after a fatal disk error. Any other error is a bug and is rethrown. */
  #fail(error: unknown): void {
    if (!(error instanceof DiskError)) throw error;
    if (this.#failure !== undefined) return;
    this.#state = "failed";
    this.#failure = error;
    const failure: Failure = { code: "KAFKA_STORAGE_ERROR", message: `the disk failed: ${error.message}` };
    void this.#shutdown.abandon(failure);
    this.#shutdown.abort(error);
    this.#opened.ports.logger.error("the disk failed; the log store is offline", { error });
    this.#opened.options.onDiskFailure(error);
  }
}

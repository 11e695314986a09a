// Runs the changes to one log under its locks, and tracks the disk errors that block its appends or
// take it offline.

import { ClusterError, type Failure, invariant, type PartitionId, partitionKey } from "@varve/model";
import { DiskError } from "@varve/runtime";
import { isTransient } from "../io/disk-errors.ts";
import type { WriteClass } from "../log.ts";
import { LogLocks } from "./locks.ts";
import type { JournaledLogOptions } from "./options.ts";
import type { Truncator } from "./truncator.ts";

/** How a transient disk error during a change affects appends. */
type ErrorPolicy = "block-appends" | "allow-appends";

export class LogChanges {
  readonly locks: LogLocks = new LogLocks();
  /** Why the log is offline, if it is. Once set, all appends, reads and changes fail with this error. */
  offline: Failure | undefined;
  /**
   * The transient disk error that blocks appends, until any partial write is removed and any pending truncation is
   * finished.
   */
  blockedBy: DiskError | undefined;
  readonly #id: PartitionId;
  readonly #options: JournaledLogOptions;
  readonly #truncator: Truncator;

  constructor(id: PartitionId, options: JournaledLogOptions, truncator: Truncator) {
    this.#id = id;
    this.#options = options;
    this.#truncator = truncator;
  }

  /** Why an append would be rejected now, if it would. */
  rejection(writeClass: WriteClass): Failure | undefined {
    if (this.offline !== undefined) return this.offline;
    if (this.blockedBy === undefined) return this.#options.rejection(writeClass);
    if (this.#truncator.isUnapplied) return { code: "KAFKA_STORAGE_ERROR", message: this.#unfinishedMessage };
    const why = this.blockedBy.kind === "no-space" ? "the disk is full" : this.blockedBy.message;
    return { code: "KAFKA_STORAGE_ERROR", message: `${this.#key}: ${why}; appends resume once that is resolved` };
  }

  /**
   * Checks that the log is online.
   * @throws {ClusterError} if it is offline.
   */
  checkOnline(): void {
    if (this.offline !== undefined) throw new ClusterError(this.offline.code, this.offline.message);
  }

  /** Reports the error of an append to the store. @returns the append's failure. */
  appendFailed(error: DiskError): Failure {
    if (error.kind !== "no-space") {
      this.#options.onFailure(error);
      return { code: "KAFKA_STORAGE_ERROR", message: `${this.#key}: ${error.message}` };
    }
    this.#blockAppends(error);
    return this.rejection("user")!;
  }

  /** Runs a change to the log while no other change runs. */
  exclusive<Value>(change: () => Promise<Value>): Promise<Value> {
    this.#options.onBusy(this.#id);
    return this.locks.both(() => this.withBothLocksHeld(change));
  }

  /** Runs a change to the log end. Appends wait for it. */
  atEnd<Value>(change: () => Promise<Value>): Promise<Value> {
    this.#options.onBusy(this.#id);
    return this.#truncator.isUnfinished
      ? this.exclusive(change)
      : this.locks.end.run(() => this.#runAtOneEnd(change, "block-appends"));
  }

  /** Runs a change to the log start. Appends and rolls continue during it, even if it fails. The caller retries. */
  atStart<Value>(change: () => Promise<Value>): Promise<Value> {
    return this.#truncator.isUnfinished
      ? this.exclusive(change)
      : this.locks.start.run(() => this.#runAtOneEnd(change, "allow-appends"));
  }

  /**
   * Finishes any pending truncation and then runs a change to the log, for a caller that already holds the locks
   * on the log's start and end.
   */
  async withBothLocksHeld<Value>(change: () => Promise<Value>): Promise<Value> {
    invariant(!this.locks.end.isFree && !this.locks.start.isFree, "a whole-log change runs without both locks");
    this.checkOnline();
    return this.handleDiskErrors(async () => {
      await this.#truncator.finish();
      return change();
    });
  }

  /** Reports disk errors to the store and rethrows them as KAFKA_STORAGE_ERROR. */
  async handleDiskErrors<Value>(
    change: () => Promise<Value>,
    errorPolicy: ErrorPolicy = "block-appends",
  ): Promise<Value> {
    try {
      return await change();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (!isTransient(error)) this.#options.onFailure(error);
      // A read error blocks appends only if it interrupted a truncation.
      else if (errorPolicy === "block-appends" && (error.kind !== "unreadable" || this.#truncator.isUnapplied))
        this.#blockAppends(error);
      throw new ClusterError("KAFKA_STORAGE_ERROR", `${this.#key}: ${error.message}`, { cause: error });
    }
  }

  async #runAtOneEnd<Value>(change: () => Promise<Value>, errorPolicy: ErrorPolicy): Promise<Value> {
    this.checkOnline();
    // A truncation failed while this change was queued, and finishing it needs both locks.
    if (this.#truncator.isUnfinished) throw new ClusterError("KAFKA_STORAGE_ERROR", this.#unfinishedMessage);
    return this.handleDiskErrors(change, errorPolicy);
  }

  #blockAppends(error: DiskError): void {
    this.blockedBy = error;
    this.#options.onBusy(this.#id);
    this.#options.onTransientError(error);
  }

  get #key(): string {
    return partitionKey(this.#id);
  }

  get #unfinishedMessage(): string {
    return `${this.#key}: a truncation hit a disk error and will be retried`;
  }
}

/**
 * Awaits a change to a log and swallows its `ClusterError`. The log has already recorded that error, and its next
 * append reports it.
 */
export async function ignoreClusterError(changed: Promise<void>): Promise<void> {
  try {
    await changed;
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
  }
}

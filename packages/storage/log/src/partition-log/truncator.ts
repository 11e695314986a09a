// Applies a truncation or reset to the segments once its journal frame is durable, and keeps it for
// retry after a transient disk error.

import type { Journal } from "../journal/journal.ts";
import type { JournalPartition } from "../journal/journal-partition.ts";

export class Truncator {
  readonly #journal: Journal;
  readonly #partition: JournalPartition;
  readonly #onApplied: () => void;
  /** The truncation that has not been applied yet. */
  #unfinished: (() => Promise<unknown>) | undefined;
  /** Whether a log whose appends bypass the journal was truncated, and its new recovery point is not durable yet. */
  #needsRecoveryPoint = false;
  #applying: Promise<void> | undefined;

  /**
   * Creates the truncator of one log.
   * @param onApplied called once the segments are truncated, before any recovery point is saved.
   */
  constructor(journal: Journal, partition: JournalPartition, onApplied: () => void) {
    this.#journal = journal;
    this.#partition = partition;
    this.#onApplied = onApplied;
  }

  /** Whether the segments still have to be truncated. */
  get isUnapplied(): boolean {
    return this.#unfinished !== undefined;
  }

  /** Whether a truncation has steps left, so that `finish` must run before any other change to the log. */
  get isUnfinished(): boolean {
    return this.isUnapplied || this.#needsRecoveryPoint;
  }

  /**
   * Applies a truncation to the segments, and keeps it for `finish` if it fails.
   * @param truncate must be safe to call again after it throws.
   * @throws {DiskError}
   */
  apply(truncate: () => Promise<unknown>): Promise<void> {
    this.#unfinished = truncate;
    return this.finish();
  }

  /**
   * Runs the remaining steps of a truncation that has failed, if any.
   * @throws {DiskError}
   */
  async finish(): Promise<void> {
    if (this.#needsRecoveryPoint) await this.#saveRecoveryPoint();
    if (this.#unfinished === undefined) return;
    this.#applying = this.#unfinished().then(() => {});
    try {
      await this.#applying;
    } finally {
      this.#applying = undefined;
    }
    this.#unfinished = undefined;
    this.#onApplied();
    this.#journal.truncationApplied(this.#partition);
    if (!this.#partition.writesFrames) await this.#saveRecoveryPoint();
  }

  /**
   * Starts `sync` once no truncation is running. A sync started during one could report removed
   * bytes as durable.
   */
  async whenSettled<Value>(sync: () => Promise<Value>): Promise<Value> {
    while (this.#applying !== undefined) await this.#applying.catch(() => {});
    return sync();
  }

  async #saveRecoveryPoint(): Promise<void> {
    this.#needsRecoveryPoint = true;
    await this.#journal.saveRecoveryPoint(this.#partition);
    this.#needsRecoveryPoint = false;
  }
}

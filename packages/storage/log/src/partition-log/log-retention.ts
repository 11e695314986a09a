// Raises a log's start, on request or by retention, and deletes the segments below it.

import { ClusterError, type Offset, partitionKey } from "@varve/model";
import type { Journal } from "../journal/journal.ts";
import type { JournalPartition } from "../journal/journal-partition.ts";
import type { ExpiryGate } from "../log-store.ts";
import type { SegmentedLog } from "../segmented-log/segmented-log.ts";
import type { LogChanges } from "./log-changes.ts";

export interface LogRetentionOptions {
  readonly segments: SegmentedLog;
  readonly journal: Journal;
  readonly partition: JournalPartition;
  readonly changes: LogChanges;
  readonly highWatermark: () => Offset;
  /** Rolls the active segment without an append. */
  readonly roll: () => Promise<void>;
}

export class LogRetention {
  readonly #options: LogRetentionOptions;

  constructor(options: LogRetentionOptions) {
    this.#options = options;
  }

  /** Deletes all records below `start`, durably. Implements `PartitionLog.raiseLogStart`. */
  async raiseLogStart(start: Offset): Promise<void> {
    const { segments, partition, changes } = this.#options;
    await changes.atStart(async () => {
      if (start > segments.logEnd)
        throw new ClusterError(
          "OFFSET_OUT_OF_RANGE",
          `${partitionKey(partition.id)}: log start offset ${start} is beyond the log end offset ${segments.logEnd}`,
        );
      if (start <= segments.logStart) return;
      await this.#raiseStart(start);
      await this.#deleteBelowStart();
    });
    await this.#releaseActive();
  }

  /** Deletes old segments by age and size. @returns how many. */
  async retain(nowMs: number, gate?: ExpiryGate): Promise<number> {
    const { segments, changes, highWatermark } = this.#options;
    const wanted = gate && (await changes.atStart(() => segments.retentionStart(nowMs, highWatermark())));
    // The gate may ask other brokers, so no lock is held meanwhile.
    const keepFrom = await gate?.(wanted ?? segments.logStart);
    const floor = gate?.floor && (wanted === undefined ? segments.logStart : await gate.floor(wanted));
    const deleted = await changes.atStart(async () => {
      const limits = [highWatermark(), floor, gate?.limitsSize ? keepFrom : undefined];
      const limit = Math.min(...limits.filter((offset) => offset !== undefined)) as Offset;
      const start = await segments.retentionStart(nowMs, limit, keepFrom);
      if (start !== undefined) await this.#raiseStart(start);
      // Also retries deletions that failed earlier.
      const count = await this.#deleteBelowStart();
      await segments.saveWriteTimes();
      return count;
    });
    return deleted + (await this.#releaseActive());
  }

  async #raiseStart(start: Offset): Promise<void> {
    const { segments, journal, partition } = this.#options;
    await journal.control(partition, { kind: "start", start });
    segments.raiseStart(start);
  }

  /**
   * Deletes the segments below the log start, and returns how many. Recovery starts at the saved recovery point,
   * so that must first move to a surviving segment. This can take as long as syncing a whole segment.
   */
  async #deleteBelowStart(): Promise<number> {
    const { segments, journal, partition } = this.#options;
    if (!segments.hasExpired) return 0;
    const { position } = partition.saved;
    if (position.offset <= segments.logStart && position.segmentBase !== segments.activeBase)
      await journal.saveRecoveryPoint(partition);
    return segments.deleteBelowStart();
  }

  /**
   * Rolls the active segment if it keeps retention from freeing space, and deletes what that allows. It runs after
   * the closed segments were deleted, because a roll needs a little disk space.
   * @returns the number of deleted segments.
   */
  async #releaseActive(): Promise<number> {
    const { segments, changes, roll } = this.#options;
    if (!segments.blocksRetention) return 0;
    try {
      await roll();
      return await changes.atStart(() => this.#deleteBelowStart());
    } catch (error) {
      // The new log start is durable already, and the next retention check retries the rest.
      if (error instanceof ClusterError) return 0;
      throw error;
    }
  }
}

// Gives compaction and repair, which replace a log's closed segments, the locks and recovery points that they need.

import { ClusterError, CorruptionError, type Offset } from "@varve/model";
import type { PassResources, PassResult } from "../compaction/pass.ts";
import type { Pins } from "../io/pins.ts";
import type { RepairSource } from "../log-repair.ts";
import type { LogRetentionOptions } from "./log-retention.ts";
import type { Truncator } from "./truncator.ts";

export interface LogRewritesOptions extends LogRetentionOptions {
  readonly pins: Pins;
  readonly truncator: Truncator;
  readonly repairFreeBytesMin: number;
  /** Called after compaction has changed the log. */
  readonly onCompacted: () => void;
}

export class LogRewrites {
  readonly #options: LogRewritesOptions;

  constructor(options: LogRewritesOptions) {
    this.#options = options;
  }

  /** Runs one compaction pass under the log's locks, if one is due. See `SegmentedLog.compact`. */
  compact(resources: PassResources): Promise<PassResult | undefined> {
    const { segments, journal, partition, changes, pins, highWatermark, roll, onCompacted } = this.#options;
    return segments.compact({
      ...resources,
      highWatermark,
      isOnline: () => changes.offline === undefined,
      pinned: (work) => pins.hold(work),
      exclusive: (work) => changes.atStart(work).then(onCompacted),
      roll,
      advanceRecoveryPoint: () => journal.saveRecoveryPoint(partition),
    });
  }

  async repair(sources: readonly RepairSource[]): Promise<void> {
    const { segments, changes, pins, roll, repairFreeBytesMin } = this.#options;
    const repair = () =>
      segments.repair({
        sources,
        freeBytesMin: repairFreeBytesMin,
        isOnline: () => changes.offline === undefined,
        pinned: (work) => pins.hold(work),
        exclusive: (work) => changes.atStart(work),
        withoutAppends: (work) => changes.exclusive(work),
        roll,
        moveRecoveryPoint: (end) => this.#moveRecoveryPoint(end),
      });
    try {
      await changes.handleDiskErrors(repair, "allow-appends");
    } catch (error) {
      throw error instanceof CorruptionError ? new ClusterError("KAFKA_STORAGE_ERROR", error.message) : error;
    }
  }

  /**
   * Durably moves the log's recovery point into a segment at or above `end`, so that a repair can replace the
   * earlier ones. Implements `RepairHost.moveRecoveryPoint`.
   */
  async #moveRecoveryPoint(end: Offset): Promise<void> {
    const { segments, journal, partition, changes, truncator } = this.#options;
    await changes.atStart(() => journal.saveRecoveryPoint(partition));
    if (partition.saved.position.segmentBase >= end) return;
    // A roll alone gives no newer recovery point. A truncation does, even if it removes nothing.
    await changes.exclusive(async () => {
      const { logEnd, latestEpoch } = segments;
      if (!partition.writesFrames) await journal.saveRecoveryPoint(partition);
      await journal.control(partition, { kind: "truncate", end: logEnd, leaderEpoch: latestEpoch?.epoch ?? 0 });
      await truncator.apply(() => segments.truncate(logEnd));
      await journal.saveRecoveryPoint(partition);
    });
  }
}

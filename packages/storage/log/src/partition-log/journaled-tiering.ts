// Implements `LogTiering` under the locks of a journaled log.

import type { Offset } from "@varve/model";
import { type Clock, deletionTimeMs } from "@varve/runtime";
import type { Pins } from "../io/pins.ts";
import type { EpochStart } from "../layout/epochs.ts";
import type { ExportedSegment, LogTiering } from "../log-tiering.ts";
import type { LogRetentionOptions } from "./log-retention.ts";

export interface JournaledTieringOptions extends Omit<LogRetentionOptions, "highWatermark"> {
  readonly clock: Clock;
  readonly pins: Pins;
}

export class JournaledTiering implements LogTiering {
  readonly #options: JournaledTieringOptions;

  constructor(options: JournaledTieringOptions) {
    this.#options = options;
  }

  get activeBytes(): number {
    return this.#options.segments.activeBytes;
  }

  get lacksProducerState(): boolean {
    return this.#options.segments.lacksProducerState;
  }

  async exportSegment(from: Offset, below: Offset): Promise<ExportedSegment | undefined> {
    const { segments, changes, pins } = this.#options;
    changes.checkOnline();
    return changes.handleDiskErrors(() => pins.hold(() => segments.exportSegment(from, below)), "allow-appends");
  }

  async producersAt(offset: Offset): Promise<Uint8Array | undefined> {
    const { segments, changes, pins } = this.#options;
    changes.checkOnline();
    return changes.handleDiskErrors(() => pins.hold(() => segments.producersAt(offset)), "allow-appends");
  }

  epochsBetween(from: Offset, below: Offset): readonly EpochStart[] {
    return this.#options.segments.epochsBetween(from, below);
  }

  async expiredEnd(below: Offset, keepFrom: Offset): Promise<Offset | undefined> {
    const { segments, changes, pins, clock } = this.#options;
    changes.checkOnline();
    const closedEnd = Math.min(below, segments.activeBase) as Offset;
    const find = () => segments.expiredEnd(deletionTimeMs(clock), closedEnd, keepFrom);
    return changes.handleDiskErrors(() => pins.hold(find), "allow-appends");
  }

  closedBytesFrom(offset: Offset): number {
    return this.#options.segments.closedBytesFrom(offset);
  }

  async rollIfDue(): Promise<void> {
    const { segments, clock, roll } = this.#options;
    if (segments.isDueForUpload(clock.wallMs())) await roll();
  }

  restoreProducers(start: Offset, snapshot: Uint8Array | undefined): Promise<void> {
    const { segments, changes, journal, partition } = this.#options;
    return changes.exclusive(async () => {
      if (!segments.lacksProducerState || segments.activeBase !== start) return;
      // Until a recovery point covers the reset, recovery would repeat it and delete the snapshot.
      await journal.saveRecoveryPoint(partition);
      await segments.seedProducers(snapshot);
    });
  }
}

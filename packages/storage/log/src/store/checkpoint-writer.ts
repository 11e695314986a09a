// Writes the checkpoints of a store's recovery points and log starts, one at a time.

import { forEachInSlices } from "@varve/runtime";
import {
  type LogStartPoint,
  type PartitionRecoveryPoint,
  writeLogStarts,
  writeRecoveryPoints,
} from "../directory/checkpoint.ts";
import type { JournaledLog } from "../partition-log/journaled-log.ts";
import type { LogCreator } from "./log-creator.ts";
import type { OpenedDirectory } from "./opened-directory.ts";

export class CheckpointWriter {
  readonly #opened: OpenedDirectory;
  readonly #logs: ReadonlyMap<string, JournaledLog>;
  readonly #creator: LogCreator;
  #latest: Promise<void> = Promise.resolve();
  /** The content of the log start checkpoint. */
  #savedStarts: ReadonlyMap<string, LogStartPoint>;

  /**
   * Creates the writer of a store's recovery point and log start checkpoints.
   * @param logs the store's own map of its logs, by partition key.
   */
  constructor(opened: OpenedDirectory, logs: ReadonlyMap<string, JournaledLog>, creator: LogCreator) {
    this.#opened = opened;
    this.#logs = logs;
    this.#creator = creator;
    this.#savedStarts = opened.starts;
  }

  /** A promise that settles when the most recently requested checkpoint has been written or has failed. */
  get latest(): Promise<void> {
    return this.#latest;
  }

  save(floorLsn: () => number): Promise<void> {
    // A failed checkpoint must not block the next.
    this.#latest = this.#latest.catch(() => {}).then(() => this.#write(floorLsn));
    return this.#latest;
  }

  async #write(floorLsnOf: () => number): Promise<void> {
    const { ports, generation } = this.#opened;
    const { clock, compression } = ports;
    // Capture the floor, recovery points and log starts in one turn, so that they are consistent.
    const floorLsn = floorLsnOf();
    const captured = Array.from(this.#logs, ([key, { partition }]) => ({
      key,
      partition,
      recoveryPoint: partition.synced,
      start: partition.start,
    }));
    const unregistered = [...this.#creator.unregisteredBelow(floorLsn)];
    const starts = new Map<string, LogStartPoint>();
    const recoveryPoints = new Map<string, PartitionRecoveryPoint>();
    let isAnyStartNew = false;
    await forEachInSlices(clock, captured, ({ key, partition: { id }, recoveryPoint, start }) => {
      recoveryPoints.set(key, { id, ...recoveryPoint });
      if (start.offset === 0) return;
      starts.set(key, { id, ...start });
      isAnyStartNew ||= this.#savedStarts.get(key)?.lsn !== start.lsn;
    });
    for (const [key, recoveryPoint] of unregistered) recoveryPoints.set(key, recoveryPoint);
    // Log starts first: the recovery point checkpoint makes their frames obsolete.
    if (isAnyStartNew || starts.size !== this.#savedStarts.size) {
      await writeLogStarts(ports, starts.values(), compression);
      this.#savedStarts = starts;
    }
    await writeRecoveryPoints(ports, { generation, floorLsn, recoveryPoints }, compression);
    await forEachInSlices(clock, captured, ({ partition, recoveryPoint }) => partition.savedUpTo(recoveryPoint));
  }
}

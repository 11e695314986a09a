// Takes a snapshot once the log has grown by as many records as the snapshot would hold, or by as many
// bytes as the last one had. That bounds store size, memory and write amplification to about 2x.

import { decodeRecords, emptyImage, type MetadataRecord, snapshotLength, snapshotRecords } from "@varve/metadata";
import { ClusterError, InvariantError } from "@varve/model";
import type { Clock, Logger } from "@varve/runtime";
import { encodeInSteps } from "./encode-in-steps.ts";
import type { MetadataLog } from "./metadata-log.ts";
import { replayInSteps } from "./replay-in-steps.ts";
import type { StateMachine } from "./state-machine.ts";

/** The target size of one part of a metadata snapshot, which is read, checked and decoded in a few milliseconds. */
const partBytesMin = 65_536;
/**
 * The least growth of the metadata log, in bytes, that triggers a snapshot. The log since the last snapshot stays
 * in memory, and a single record can have a megabyte of settings.
 */
export const logBytesMin = 8_388_608;

export class Snapshots {
  private readonly log: MetadataLog;
  private readonly state: StateMachine;
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly recordsMin: number;
  private running: Promise<void> | undefined;
  private isClosed = false;
  /** The size of the last snapshot that this process took. */
  private snapshotBytes = 0;

  /**
   * Creates the scheduler of metadata snapshots.
   * @param recordsMin minimum number of records between snapshots.
   */
  constructor(log: MetadataLog, state: StateMachine, clock: Clock, logger: Logger, recordsMin: number) {
    this.log = log;
    this.state = state;
    this.clock = clock;
    this.logger = logger;
    this.recordsMin = recordsMin;
  }

  /** Starts a snapshot if one is due and none is running. */
  maybeSnapshot(): void {
    if (this.isClosed || this.running !== undefined) return;
    const { recordsSinceSnapshot, bytesSinceSnapshot, committed } = this.state;
    const isDue =
      recordsSinceSnapshot >= Math.max(this.recordsMin, snapshotLength(committed)) ||
      bytesSinceSnapshot >= Math.max(logBytesMin, this.snapshotBytes);
    if (!isDue) return;
    this.running = this.take().finally(() => {
      this.running = undefined;
    });
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await this.running;
  }

  private async take(): Promise<void> {
    const { committed, committedIndex, committedTerm } = this.state;
    this.state.noteSnapshot();
    const parts = await encodeInSteps(this.untilClosed(snapshotRecords(committed)), partBytesMin, this.clock);
    this.snapshotBytes = parts.reduce((sum, part) => sum + part.length, 0);
    if (!(await this.isLoadable(parts)) || this.isClosed) return;
    try {
      await this.log.saveSnapshot({ index: committedIndex, term: committedTerm, parts });
    } catch (error) {
      // The log reports storage failures itself.
      if (error instanceof InvariantError) throw error;
    }
  }

  /** Whether a new snapshot can be loaded again. One that a restart could not load must not replace the log. */
  private async isLoadable(parts: readonly Uint8Array[]): Promise<boolean> {
    try {
      await replayInSteps(emptyImage, this.untilClosed(decodeParts(parts)), this.clock);
      return true;
    } catch (error) {
      if (!(error instanceof ClusterError || error instanceof InvariantError)) throw error;
      this.logger.error("a new metadata snapshot cannot be loaded; keeping the log", { error });
      return false;
    }
  }

  private *untilClosed(records: Iterable<MetadataRecord>): Generator<MetadataRecord> {
    for (const record of records) {
      if (this.isClosed) return;
      yield record;
    }
  }
}

function* decodeParts(parts: readonly Uint8Array[]): Generator<MetadataRecord> {
  for (const part of parts) yield* decodeRecords(part);
}

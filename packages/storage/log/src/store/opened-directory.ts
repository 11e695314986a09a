// What opening a data directory hands to the store.

import type { Compression, Generation } from "@varve/model";
import type { Clock, Disk, DiskLock, Entropy, Logger, Metrics } from "@varve/runtime";
import type { LogStartPoint } from "../directory/checkpoint.ts";
import type { LogStoreIdentity, LogStoreOptions } from "../log-store.ts";
import type { Recovery } from "../recovery/recovery.ts";
import type { SegmentContext } from "../segments/state/context.ts";

export interface LogPorts {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly disk: Disk;
  readonly compression: Compression;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface OpenedDirectory {
  readonly ports: LogPorts;
  readonly options: LogStoreOptions;
  readonly context: SegmentContext;
  readonly lock: DiskLock;
  readonly identity: LogStoreIdentity;
  /** Whether the data directory has the newest format, so that no older release opens it. */
  readonly isFormatRaised: boolean;
  readonly startedClean: boolean;
  readonly mayLackUnsynced: boolean;
  /** The number and salt that mark the journal frames of this process. */
  readonly generation: Generation;
  /**
   * The ids of the recent broker starts on this data directory, oldest first, ending with the current one. Empty
   * on a broker without peers.
   */
  readonly generations: readonly Generation[];
  /** The result of recovery, without the recovered logs, which would otherwise stay in memory after their deletion. */
  readonly recovery: Omit<Recovery, "logs">;
  /** The partition directories that were incomplete at startup. Those with records may still exist. */
  readonly incomplete: readonly string[];
  /** The content of the log start checkpoint, by partition key. */
  readonly starts: ReadonlyMap<string, LogStartPoint>;
}

// What opening a data directory hands to the store.

import type { Compression, Generation } from "@varve/model";
import type { Clock, Disk, DiskLock, Entropy, Logger, Metrics } from "@varve/runtime";
import type { LogStartPoint } from "../directory/checkpoint.ts";
import type { LogStoreIdentity, LogStoreOptions } from "../log.ts";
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
  /** See `StoredIdentity.isFormatRaised`. */
  readonly isFormatRaised: boolean;
  readonly startedClean: boolean;
  readonly mayLackUnsynced: boolean;
  /** This process's journal generation. */
  readonly generation: Generation;
  /** See `LogStore.generations`. */
  readonly generations: readonly Generation[];
  /** Without the recovered logs, which would stay in memory after their deletion. */
  readonly recovery: Omit<Recovery, "logs">;
  /** The partition directories that were incomplete at startup. Those with records may still exist. */
  readonly incomplete: readonly string[];
  /** The content of the log start checkpoint, by partition key. */
  readonly starts: ReadonlyMap<string, LogStartPoint>;
}

// What a broker asks of the leader of a shard (one partition) of the catalog, the cluster's key-value store.

import type { NodeId, PartitionId } from "@varve/model";
import type { CatalogChange, CatalogPage, CatalogTable, CatalogUpdate, CatalogWriteResult } from "./catalog.ts";

export interface CatalogSelection {
  /** The partition of the catalog's internal topic (the shard) that stores the selected entries. */
  readonly id: PartitionId;
  readonly table: string;
  readonly prefix: string;
}

export interface CatalogRead extends CatalogSelection {
  /** Whether to select only the key that equals `prefix`. */
  readonly isExact: boolean;
  /** The last key of the previous page; empty for the first page. */
  readonly after: string;
  readonly limit: number;
}

export interface CatalogShardPage extends CatalogPage {
  /** The version of the last write to the table in this partition (shard) of the catalog; 0 if there is none. */
  readonly revision: number;
}

/** Identifies one attempt at a write, so that the write is applied at most once. */
export interface CatalogAttempt {
  readonly nodeId: NodeId;
  /**
   * The number of the sending broker's write slot. A broker runs several catalog writes at once, one in each slot,
   * and the leader detects duplicates per slot.
   */
  readonly slot: number;
  readonly brokerEpoch: number;
  /** The attempt's number, which increases with each attempt of the broker. */
  readonly sequence: number;
  /** The sequence number of this write's first attempt with an unknown outcome, or else `sequence`. */
  readonly firstSequence: number;
}

export interface CatalogWrite {
  readonly id: PartitionId;
  readonly table: CatalogTable;
  readonly changes: readonly CatalogChange[];
  readonly attempt: CatalogAttempt;
}

export interface CatalogPoll extends CatalogSelection {
  /** The revision of the previous response. Undefined starts a watch and returns at once. */
  readonly after: number | undefined;
  /** Whether the leader may delay its response for a few seconds if there are no updates (a long poll). */
  readonly mayWait: boolean;
}

export interface CatalogUpdates {
  /** The changed catalog keys, oldest first. The changes of one write are never split between responses. */
  readonly updates: readonly CatalogUpdate[];
  /**
   * The table's revision up to which the updates are complete. Undefined if the leader does not have those that
   * follow `after`.
   */
  readonly revision: number | undefined;
}

export interface CatalogPeerApi {
  readCatalog(read: CatalogRead, signal: AbortSignal): Promise<CatalogShardPage>;
  /**
   * Applies one attempt at a catalog write, on the leader of the partition that stores the keys.
   * @throws {ClusterError} as `CatalogApi.write`, and OUT_OF_ORDER_SEQUENCE_NUMBER if a later attempt with the
   * same `attempt.slot` has arrived.
   */
  writeCatalog(write: CatalogWrite, signal: AbortSignal): Promise<CatalogWriteResult>;
  pollCatalog(poll: CatalogPoll, signal: AbortSignal): Promise<CatalogUpdates>;
}

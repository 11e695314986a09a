// What a broker asks of the leader of a catalog shard.

import type { NodeId, PartitionId } from "@varve/model";
import type { CatalogChange, CatalogPage, CatalogTable, CatalogUpdate, CatalogWriteResult } from "./catalog.ts";

export interface CatalogSelection {
  /** The shard, as a partition of the catalog's topic. */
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
  /** The version of the last write to the table in this shard; 0 if there is none. */
  readonly revision: number;
}

/** Identifies one attempt at a write, so that the write is applied at most once. */
export interface CatalogAttempt {
  readonly nodeId: NodeId;
  /**
   * The number of the slot in which the sending broker runs this write. A broker has several slots, and runs one
   * catalog write at a time in each.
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
  /** Whether the shard's leader may hold the poll for a few seconds if there are no updates. */
  readonly mayWait: boolean;
}

export interface CatalogUpdates {
  /** The updates of whole writes, oldest first. */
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
   * Applies one attempt at a catalog write, on the shard's leader.
   * @throws {ClusterError} also OUT_OF_ORDER_SEQUENCE_NUMBER if the slot has seen a later attempt.
   */
  writeCatalog(write: CatalogWrite, signal: AbortSignal): Promise<CatalogWriteResult>;
  pollCatalog(poll: CatalogPoll, signal: AbortSignal): Promise<CatalogUpdates>;
}

// How much producer state a store holds, for the broker's memory budget and its limits.

import type { PartitionId } from "@varve/model";
import type { MemoryUse } from "@varve/runtime";

export interface PartitionProducers {
  readonly id: PartitionId | undefined;
  /** The number of producers that the partition remembers. */
  readonly size: number;
  readonly openTransactions: number;
}

/** How much producer state a broker holds. An entry is the state of one producer in one partition. */
export interface ProducerUsage extends Required<MemoryUse> {
  readonly entries: number;
  readonly entriesMax: number;
  /** The number of producer entries that have an open transaction. */
  readonly openTransactions: number;
  readonly openTransactionsMax: number;
  /** The partitions that remember at least one producer. */
  readonly partitions: Iterable<PartitionProducers>;
  /**
   * Evicts the state of some idle producers, which takes a few milliseconds.
   * @param nowMs monotonic.
   */
  shed(nowMs: number): void;
}

// What brokers tell each other and the console about the memory of their long-lived state.

import type { NodeId, PartitionId } from "@varve/model";

export interface OwnedMemory {
  /**
   * The kind of state that holds the memory, such as "groups". A newer broker may name kinds that this one does
   * not know.
   */
  readonly owner: string;
  readonly heapBytes: number;
  readonly bufferBytes: number;
}

/** The memory of one led partition's state, which the partition's next leader would have to load. */
export interface LedMemory extends OwnedMemory {
  readonly id: PartitionId;
}

/** The memory of one node's copy of state that takes the same on every node, such as a catalog table. */
export interface CopiedMemory extends OwnedMemory {
  readonly name: string;
}

/** The most led partitions that one `MemoryReport` lists. */
export const ledMemoryEntriesMax = 1_000;

export interface MemoryReport {
  readonly nodeId: NodeId;
  readonly heapBudgetBytes: number;
  /** The node's memory budget for the heap and buffers together. */
  readonly totalBudgetBytes: number;
  /** The memory of the state that this broker keeps regardless of which partitions it leads, by kind of state. */
  readonly resident: readonly OwnedMemory[];
  readonly led: readonly LedMemory[];
  /** The parts of `resident` that other nodes may copy too. */
  readonly copies: readonly CopiedMemory[];
}

/** A broker's memory use, measured against the tighter of its two budgets: the heap's or the container's. */
export interface MemorySummary {
  readonly budgetBytes: number;
  /** The most extra memory that the broker would need to take over the state of one failed peer. */
  readonly failoverBytes: number;
  /** The memory that each kind of state uses, largest first. */
  readonly owners: readonly { readonly owner: string; readonly usedBytes: number }[];
}

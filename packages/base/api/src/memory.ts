// What brokers tell each other and the console about the memory of their long-lived state.

import type { NodeId, PartitionId } from "@varve/model";

export interface OwnedMemory {
  /** Such as "groups". A newer broker may name owners that this one does not know. */
  readonly owner: string;
  readonly heapBytes: number;
  readonly bufferBytes: number;
}

/** State that the partition's next leader has to load. */
export interface LedMemory extends OwnedMemory {
  readonly id: PartitionId;
}

/** In one `MemoryReport`. */
export const ledMemoryEntriesMax = 1_000;

export interface MemoryReport {
  readonly nodeId: NodeId;
  readonly heapBudgetBytes: number;
  /** For the heap and buffers together. */
  readonly totalBudgetBytes: number;
  /** The state that stays on this broker whatever it leads. */
  readonly resident: readonly OwnedMemory[];
  readonly led: readonly LedMemory[];
}

/** A broker's state, measured against the tighter of its two budgets: the heap's or the container's. */
export interface MemorySummary {
  readonly budgetBytes: number;
  /** The most that the broker would inherit from one failed peer. */
  readonly failoverBytes: number;
  /** Largest first. */
  readonly owners: readonly { readonly owner: string; readonly usedBytes: number }[];
}

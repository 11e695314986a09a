// What a decision may consult besides the groups.

import type { MemoryGate } from "@varve/runtime";
import type { TopicCatalog } from "../topic-catalog.ts";

export interface DecisionContext {
  /** The current Unix time in milliseconds. */
  readonly nowMs: number;
  readonly topics: TopicCatalog;
  readonly memory: MemoryGate;
  readonly groupSizeMax: number;
  readonly offsetsRetentionMs: number;
  /** Whether the SDK's groups are exempt from `offsetsRetentionMs`, as they are unless an operator has set it. */
  readonly keepsSdkGroups: boolean;
  /** The most heap that one group's offset history may take now. */
  readonly historyBytesMax: () => number;
}

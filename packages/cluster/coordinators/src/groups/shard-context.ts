// What the parts of one group shard share.

import type { Rebalance } from "@varve/api";
import type { GroupConfig } from "@varve/model";
import type { CoordinatorPorts, ReplicatedState } from "../shard/index.ts";
import type { AbandonedGroups, AbandonedGroupsOptions } from "./abandoned-groups.ts";
import type { DecisionContext } from "./decide/context.ts";
import type { GroupRecord } from "./records/record.ts";
import type { Groups } from "./state.ts";

export interface GroupShardOptions
  extends CoordinatorPorts,
    Omit<DecisionContext, "nowMs">,
    Pick<AbandonedGroupsOptions, "isMemoryShort"> {
  readonly expiryIntervalMs: number;
  readonly configOf: (groupId: string) => GroupConfig;
  readonly onRebalance: (groupId: string, rebalance: Rebalance) => void;
  /** Returns a value for a member id, which never repeats on any coordinator. */
  readonly uniqueId: () => string;
}

export interface ShardContext extends GroupShardOptions {
  readonly store: ReplicatedState<Groups, GroupRecord>;
  readonly abandoned: AbandonedGroups;
  /** Returns the context of a decision that is made now. */
  readonly context: () => DecisionContext;
}

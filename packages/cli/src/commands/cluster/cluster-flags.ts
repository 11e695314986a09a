// The flags of the commands for health, brokers and partitions.

import type { FlagTable } from "../../definition/flags.ts";

export const healthFlags = {
  wait: { kind: "switch", about: "Wait up to --timeout for the cluster to become healthy" },
} as const;
healthFlags satisfies FlagTable;

export const drainFlags = {
  undo: { kind: "switch", about: "Make the broker eligible for leadership again" },
} as const;
drainFlags satisfies FlagTable;

export const partitionListFlags = {
  unhealthy: { kind: "switch", short: "u", about: "Only leaderless or under-replicated partitions" },
} as const;
partitionListFlags satisfies FlagTable;

export const partitionMoveFlags = {
  to: { kind: "text", value: "node,…", about: "The new replicas, preferred leader first" },
  from: {
    kind: "count",
    value: "node",
    min: 0,
    max: 2_147_483_647,
    about: "Move all replicas off this node; --to limits the destinations",
  },
  throttle: {
    kind: "bytes",
    value: "size",
    min: 0,
    max: 9_007_199_254_740_991,
    isRate: true,
    about: "Bytes per second that each broker may send, and receive, for these moves; 0 for no limit",
  },
  cancel: { kind: "switch", about: "Cancel a reassignment in progress" },
  wait: { kind: "switch", about: "Wait up to --timeout for the reassignment to finish" },
} as const;
partitionMoveFlags satisfies FlagTable;

export const partitionElectFlags = {
  unclean: { kind: "switch", about: "For leaderless partitions, elect a replica that may lack acknowledged records" },
  yes: { kind: "switch", short: "y", about: "With --unclean: accept data loss; without it the plan is printed" },
} as const;
partitionElectFlags satisfies FlagTable;

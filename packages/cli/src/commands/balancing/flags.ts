// The flags of `varve cluster balance` and `varve cluster decommission`.

import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import type { FlagTable } from "../../definition/flags.ts";

const planFlags = {
  "dry-run": { kind: "switch", about: "Only print the plan" },
  throttle: {
    kind: "bytes",
    value: "size",
    min: 0,
    max: 9_007_199_254_740_991,
    isRate: true,
    about: "Bytes per second that each broker may send, and receive, for the moves; 0 for no limit",
  },
  detach: { kind: "switch", short: "d", about: "Return once the plan has started" },
} as const;

const commonFlags: typeof formatFlags & typeof connectionFlags & typeof timeoutFlags = {
  ...formatFlags,
  ...connectionFlags,
  ...timeoutFlags,
};

const ownBalanceFlags = {
  yes: { kind: "switch", short: "y", about: "Run the plan to its end; without it the plan is printed" },
  status: { kind: "switch", about: "Show the running or last balance or decommission" },
  wait: { kind: "switch", about: "With --status: follow it to its end" },
  "set-throttle": {
    kind: "bytes",
    value: "size",
    min: 0,
    max: 9_007_199_254_740_991,
    isRate: true,
    about: "Change the rate of the running balance or decommission; 0 for no limit",
  },
  cancel: { kind: "switch", about: "End the running balance or decommission; finished moves stay" },
} as const;

const ownDecommissionFlags = {
  yes: { kind: "switch", short: "y", about: "Not needed: the command acts unless --dry-run is given" },
  "allow-shared-racks": { kind: "switch", about: "Go on even if a partition ends up in fewer racks or hosts" },
} as const;

export type PlanFlags = typeof commonFlags & typeof planFlags;
export const balanceFlags: PlanFlags & typeof ownBalanceFlags = { ...commonFlags, ...planFlags, ...ownBalanceFlags };
export const decommissionFlags: PlanFlags & typeof ownDecommissionFlags = {
  ...commonFlags,
  ...planFlags,
  ...ownDecommissionFlags,
};
balanceFlags satisfies FlagTable;
decommissionFlags satisfies FlagTable;

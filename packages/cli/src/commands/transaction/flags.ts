// Flags of the `varve txn` commands.

import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";

export type TransactionFlags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags;

export const listFlags = {
  open: { kind: "switch", about: "Only transactions that are open or being completed" },
  "older-than": {
    kind: "ms",
    value: "duration",
    min: 0,
    max: 9_007_199_254_740_991,
    about: "Only those that have been open for this long",
  },
} as const;

export const abortFlags = {
  yes: { kind: "switch", short: "y", about: "Abort; without it the plan is printed" },
  "dry-run": { kind: "switch", about: "Print the plan, also with --yes" },
} as const;

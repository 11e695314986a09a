// The flags that select the records of a replay or a comparison.

import type { connectionFlags, formatFlags, isolationFlags } from "../../definition/flag-tables.ts";

export const selectionFlags = {
  from: {
    kind: "text",
    value: "position",
    default: "start",
    about: "Start of the range: start, @offset, offsets as in 0:17,2:40, a time, -2h or group:NAME",
  },
  until: {
    kind: "text",
    value: "position",
    default: "end",
    about: "End of the range, exclusive, in the same forms as --from",
  },
  "handled-by": {
    kind: "text",
    value: "group",
    about: "Select the records that this group handled between the times --from and --until",
  },
  partition: { kind: "text", short: "p", value: "n,…", many: true, about: "Only these partitions" },
  where: {
    kind: "text",
    value: "expression",
    about: "Only records that match this CEL filter, such as 'value.total > 100'",
  },
  "skip-expired": { kind: "switch", about: "Skip offsets that retention has deleted instead of failing" },
  timeout: {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 600_000,
    default: 30_000,
    about: "Give up when the cluster is unavailable for this long",
  },
} as const;

export const diffFlags = {
  "target-from": {
    kind: "text",
    value: "position",
    about: "Start of the range in the target; --from if that is a time, else start",
  },
  "target-until": {
    kind: "text",
    value: "position",
    about: "End of the range in the target; --until if that is a time, else end",
  },
  timestamps: { kind: "switch", about: "Compare timestamps too" },
} as const;

export type SelectionFlags = typeof formatFlags &
  typeof connectionFlags &
  typeof selectionFlags &
  typeof isolationFlags;

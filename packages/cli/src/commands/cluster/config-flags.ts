// The flags of `varve cluster config`.

import type { FlagTable } from "../../definition/flags.ts";

export const clusterConfigFlags = {
  set: {
    kind: "text",
    short: "s",
    value: "key=value",
    many: true,
    about: "A setting, as in --set log.retention.ms=1d; may be repeated",
  },
  unset: {
    kind: "text",
    short: "u",
    value: "key",
    many: true,
    about: "Return a setting to the value in the settings file, or to its default; may be repeated",
  },
  broker: {
    kind: "count",
    value: "id",
    min: 0,
    max: 2_147_483_647,
    about: "Show or change the settings of this broker",
  },
  yes: {
    kind: "switch",
    short: "y",
    about: "Make a change that can delete records or weaken a guarantee; without it the plan is printed",
  },
  "dry-run": { kind: "switch", about: "Validate the change and print the plan, also with --yes" },
} as const;
clusterConfigFlags satisfies FlagTable;

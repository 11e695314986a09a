// `varve topic alter`: changes a topic's settings, key by key.

import { topicConfigTable } from "@varve/model";
import { withCluster } from "../cluster/connection.ts";
import { type Invocation, UsageError } from "../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../definition/flag-tables.ts";
import type { topicAlterFlags } from "../definition/topic-flags.ts";
import { missingUnitWarnings } from "../parsing/missing-units.ts";
import { parseTopicSettings } from "../parsing/topic-settings.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof topicAlterFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const name = args[0]!;
  const set = parseTopicSettings("--set", flags.set);
  const { unset, "dry-run": isDryRun } = flags;
  if (flags.set.length + unset.length === 0) throw new UsageError(["give --set or --unset"]);
  for (const warning of missingUnitWarnings(topicConfigTable, set)) say(warning);
  await withCluster(invocation, ({ admin }) =>
    admin.alterConfigs(name, { set, unset }, { validateOnly: isDryRun, signal }),
  );
  if (flags.format === "json") output.json({ name, changed: !isDryRun, set, unset });
  else {
    const changes = [
      ...Object.entries(set).map(([key, value]) => `${key}=${value}`),
      ...unset.map((key) => `${key} at its default`),
    ];
    output.print(`${name} ${isDryRun ? "could have" : "has"} ${changes.join(", ")}`);
  }
  return 0;
}

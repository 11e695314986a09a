// `varve topic alter`: changes a topic's settings, key by key, and adds partitions.

import { ClusterError, topicConfigTable } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { missingUnitWarnings } from "../../parsing/missing-units.ts";
import { parseTopicSettings } from "../../parsing/topic-settings.ts";
import { plainCounted } from "../../terminal/table.ts";
import { type GrowthWait, growthWaits, growthWaitText } from "./growth-waits.ts";
import type { topicAlterFlags } from "./topic-flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof topicAlterFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const name = args[0]!;
  const set = parseTopicSettings("--set", flags.set);
  const { unset, partitions, "dry-run": isDryRun } = flags;
  const hasSettings = flags.set.length + unset.length > 0;
  if (!hasSettings && partitions === undefined) throw new UsageError(["give --set or --unset, or --partitions"]);
  for (const warning of missingUnitWarnings(topicConfigTable, set)) say(warning);
  const warnings: string[] = [];
  let waits: readonly GrowthWait[] = [];
  await withCluster(invocation, async (varve) => {
    const { admin } = varve;
    const checked = { force: true, warn: false, signal };
    // Checked first, so that a bad count changes no setting. Added last, since that cannot be undone.
    if (partitions !== undefined) {
      await admin.createPartitions(name, partitions, { ...checked, validateOnly: true });
      warnings.push(...(await admin.partitionWarnings(name, { signal })));
      if (warnings.length > 0 && !flags.force)
        throw new ClusterError("POLICY_VIOLATION", `${warnings.join("; ")}. To add partitions anyway, pass --force`);
      waits = await growthWaits(varve, name, signal);
      if (flags.format !== "json") {
        for (const warning of warnings) say(`varve: warning: ${warning}`);
        for (const wait of waits) say(growthWaitText(wait));
      }
    }
    if (hasSettings) await admin.alterConfigs(name, { set, unset }, { validateOnly: isDryRun, signal });
    if (partitions !== undefined && !isDryRun) await admin.createPartitions(name, partitions, checked);
  });
  if (flags.format === "json")
    output.json({
      name,
      changed: !isDryRun,
      set,
      unset,
      partitions,
      ...(warnings.length > 0 && { warnings }),
      ...(waits.length > 0 && { waits }),
    });
  else {
    const changes = [
      ...(partitions === undefined ? [] : [plainCounted(partitions, "partition")]),
      ...Object.entries(set).map(([key, value]) => `${key}=${value}`),
      ...unset.map((key) => `${key} at its default`),
    ];
    output.print(`${name} ${isDryRun ? "could have" : "has"} ${changes.join(", ")}`);
  }
  return 0;
}

// `varve backup restore`: fills an empty cluster, or one new topic. Without --yes it prints the plan and exits with 7.

import { Restore } from "@varve/backup";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { parseTopicSettings } from "../../parsing/topic-settings.ts";
import { counted, printable, sized, table } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { restoreFlags, sourceFlags, storeFlags, throttleFlags } from "./flags.ts";
import { openRepository } from "./open-repository.ts";
import { TransferReport, withStoreAdvice } from "./reporting.ts";

type Flags = typeof formatFlags &
  typeof connectionFlags &
  typeof timeoutFlags &
  typeof sourceFlags &
  typeof storeFlags &
  typeof restoreFlags &
  typeof throttleFlags &
  typeof changeFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say } = invocation;
  const { topic, as: name, "replication-factor": replicationFactor } = flags;
  if (name !== undefined && topic === undefined) throw new UsageError(["--as needs --topic"]);
  const report = new TransferReport(invocation);
  const warnings: string[] = [];
  const onWarning = (warning: string) => {
    warnings.push(warning);
    report.clear();
    if (flags.format !== "json") say(`varve: warning: ${printable(warning)}`);
  };
  const options = {
    ...report.options,
    id: args[0],
    allowGaps: flags["allow-gaps"],
    onWarning,
    topic,
    name,
    replicationFactor,
    config: parseTopicSettings("--config", flags.config),
  };
  const repository = await openRepository("--from", flags.from, invocation, report);
  const restored = isApproved(flags);
  const { manifest, plan, bytes } = await withCluster(invocation, async ({ admin }) => {
    const restore = await Restore.prepare(admin.backupCalls, repository, options);
    for (const warning of restore.plan.warnings) onWarning(warning);
    if (restored) await restore.run();
    return restore;
  })
    .finally(report.clear)
    .catch(withStoreAdvice);
  const topics = plan.topics.map(({ source: { partitions }, spec }) => ({
    name: spec.name,
    partitions: partitions.length,
    replicationFactor: spec.replicationFactor,
    offsets: partitions.reduce((sum, { startOffset, endOffset }) => sum + endOffset - startOffset, 0),
  }));
  const { id, clusterId, timeMs, partial } = manifest;
  const { gaps } = plan;
  if (flags.format === "json")
    output.json({ id, clusterId, timeMs, partial, restored, resumed: plan.isResumed, bytes, topics, gaps, warnings });
  else {
    const what = `${partial === undefined ? "" : "partial "}backup ${id} of ${new Date(timeMs).toISOString()} (${sized(bytes)})`;
    const rows = topics.map((one) => [one.name, one.partitions, one.replicationFactor, one.offsets]);
    const lost = gaps.map((gap) => [
      `${gap.topic}-${gap.partition}`,
      `${gap.firstOffset} to ${gap.lastOffset}`,
      gap.cause,
    ]);
    const sections = [
      table(["TOPIC", "PARTITIONS", "REPLICAS", "OFFSETS"], rows),
      ...(gaps.length === 0 ? [] : [table(["PARTITION", "LOST OFFSETS", "CAUSE"], lost)]),
      `${restored ? "restored" : "would restore"} ${what}${gaps.length === 0 ? "" : `, with ${counted(gaps.length, "gap")}`}`,
    ];
    output.print(sections.join("\n\n"));
  }
  return exitOfPlan(invocation, "nothing was changed; add --yes to restore");
}

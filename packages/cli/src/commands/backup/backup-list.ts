// `varve backup ls`: lists the backups in a store.

import { listBackups } from "@varve/backup";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { sized, table } from "../../terminal/table.ts";
import type { sourceFlags, storeFlags } from "./flags.ts";
import { openRepository } from "./open-repository.ts";
import { TransferReport, withStoreAdvice } from "./reporting.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof sourceFlags & typeof storeFlags>,
): Promise<number> {
  const { flags, output, signal } = invocation;
  const repository = await openRepository("--from", flags.from, invocation, new TransferReport(invocation));
  const backups = await listBackups(repository, signal).catch(withStoreAdvice);
  const rows = backups.map((backup) => {
    if (backup.problem !== undefined) return [backup.id, "?", "?", "?", backup.problem];
    const { id, timeMs, clusterId, topicCount, partial, bytes } = backup;
    const topics = partial === undefined ? topicCount : `${topicCount} (partial: ${partial.pattern})`;
    return [id, new Date(timeMs).toISOString(), clusterId, topics, sized(bytes)];
  });
  if (flags.format === "json") output.json(backups);
  else output.print(rows.length === 0 ? "no backups" : table(["BACKUP", "TIME", "CLUSTER", "TOPICS", "SIZE"], rows));
  return 0;
}

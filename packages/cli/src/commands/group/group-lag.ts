// `varve group lag`: shows a group's lag, once or repeatedly, and checks it against a limit.

import { setTimeout } from "node:timers/promises";
import type { GroupLag } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { grouped, printable, table } from "../../terminal/table.ts";
import type { GroupFlags, lagFlags } from "./flags.ts";

const watchIntervalMs = 2_000;

export function run(invocation: Invocation<GroupFlags & typeof lagFlags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  return withCluster(invocation, async ({ admin }) => {
    for (;;) {
      const group = await admin.groups.lag(args[0]!, { allowOffline: true, signal });
      if (flags.format === "json") output.json(lagJson(group));
      else output.print(flags.watch ? `${new Date().toISOString()}\n${lagText(group)}\n` : lagText(group));
      await output.flush();
      if (flags.max !== undefined && group.lag > flags.max) {
        say(`varve: the lag of ${grouped(group.lag)} exceeds --max ${flags.max}`);
        return exitCodes.conditionNotMet.code;
      }
      if (flags.max !== undefined && group.offline !== undefined) {
        say("varve: cannot check --max, because a partition has no leader");
        return exitCodes.conditionNotMet.code;
      }
      if (!flags.watch) return exitCodes.ok.code;
      await setTimeout(watchIntervalMs, undefined, { signal });
    }
  });
}

function lagJson(group: GroupLag): object {
  const partitions = group.partitions.map((item) => ({
    ...item,
    committed: item.committed ?? null,
    memberId: item.memberId ?? null,
  }));
  return { ...group, partitions, held: group.held.map((item) => ({ ...item, transaction: item.transaction ?? null })) };
}

function lagText({ groupId, state, lag: total, partitions, offline = [], notes }: GroupLag): string {
  const rows = partitions.map(({ topic, partition, start, committed, end, pendingEnd, lag, memberId }) => {
    return [
      topic,
      partition,
      start,
      committed ?? "-",
      pendingEnd === undefined ? end : `${end}+`,
      lag,
      memberId ?? "-",
    ];
  });
  for (const { topic, partition, committed, memberId } of offline)
    rows.push([topic, partition, "?", committed ?? "-", "?", "?", memberId ?? "-"]);
  const atLeast = offline.length > 0 ? "at least " : "";
  const heads = ["TOPIC", "PARTITION", "START", "COMMITTED", "END", "LAG", "MEMBER"];
  return `${groupId}  ${state}, total lag ${atLeast}${grouped(total)}\n\n${table(heads, rows)}${notes.map((note) => `\n\n${printable(note)}`).join("")}`;
}

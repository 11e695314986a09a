// `varve group why`: explains recent rebalances, and what the current one waits for.

import { rebalanceNotes } from "@varve/client/tooling";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { counted, printable, table } from "../../terminal/table.ts";
import type { GroupFlags } from "./flags.ts";

export async function run(invocation: Invocation<GroupFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const group = await withCluster(invocation, ({ admin }) => admin.groups.describe(args[0]!, { signal }));
  const { groupId, state, groupEpoch, members, rebalances } = group;
  const notes = rebalanceNotes(group);
  if (flags.format === "json") {
    output.json({ groupId, state, groupEpoch, memberCount: members.length, rebalances, notes });
    return 0;
  }
  output.print(printable(`${groupId}  ${state}, ${counted(members.length, "member")}, epoch ${groupEpoch}`));
  const rows = rebalances.map((item) => [
    new Date(item.timeMs).toISOString(),
    item.groupEpoch,
    item.cause,
    item.movedPartitions,
    item.detail,
  ]);
  output.print(`\n${rows.length === 0 ? "no rebalances" : table(["TIME", "EPOCH", "CAUSE", "MOVED", "DETAIL"], rows)}`);
  if (notes.length > 0) output.print(`\n${notes.map(printable).join("\n")}`);
  return 0;
}

// `varve group why`: explains recent rebalances and what the current one waits for, and shows joins and seeks.

import { rebalanceNotes } from "@varve/client/tooling";
import { listFirst } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { counted, printable, table } from "../../terminal/table.ts";
import type { GroupFlags } from "./flags.ts";

/** How much of the history the text shows. JSON has all of it. */
const [eventsMax, offsetsMax] = [20, 8];

export async function run(invocation: Invocation<GroupFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const [group, history] = await withCluster(
    invocation,
    async ({ admin: { groups } }) =>
      [await groups.describe(args[0]!, { signal }), await groups.history(args[0]!, { signal })] as const,
  );
  const { groupId, state, groupEpoch, members, rebalances } = group;
  const notes = rebalanceNotes(group);
  if (flags.format === "json") {
    output.json({ groupId, state, groupEpoch, memberCount: members.length, rebalances, history, notes });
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
  const events = history.slice(-eventsMax).map(({ timeMs, cause, offsets }) => {
    const texts = offsets.map(({ topic, partition, before, offset }) => {
      return `${topic}-${partition} ${before === undefined ? "" : `${before} -> `}${offset}`;
    });
    return [new Date(timeMs).toISOString(), cause, listFirst(texts, offsetsMax) || "-"];
  });
  if (events.length > 0) output.print(`\n${table(["TIME", "EVENT", "OFFSETS"], events)}`);
  if (notes.length > 0) output.print(`\n${notes.map(printable).join("\n")}`);
  return 0;
}

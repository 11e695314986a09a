// `varve group ls`: lists the consumer groups.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { table } from "../../terminal/table.ts";
import type { GroupFlags } from "./flags.ts";
import { figureCells, figureHeads } from "./pipeline-text.ts";

export async function run(invocation: Invocation<GroupFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const groups = await withCluster(invocation, ({ admin }) => admin.groups.list({ signal }));
  const hasPipelines = groups.some(({ pipeline }) => pipeline !== undefined);
  const rows = groups.map(({ groupId, state, memberCount, pipeline }) => [
    groupId,
    state,
    memberCount,
    ...(hasPipelines ? [pipeline ? "pipeline" : "group", ...figureCells(pipeline)] : []),
  ]);
  if (flags.format === "json") output.json(groups);
  else if (groups.length === 0) say("no groups; `varve consume TOPIC -g GROUP` creates one");
  else output.print(table(["GROUP", "STATE", "MEMBERS", ...(hasPipelines ? ["KIND", ...figureHeads] : [])], rows));
  return 0;
}

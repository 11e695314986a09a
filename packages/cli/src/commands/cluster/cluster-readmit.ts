// `varve cluster readmit`: ends a node's demotion, or lets a decommissioned node join again.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { parseNodeId } from "../../parsing/ids.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const nodeId = parseNodeId(args[0]!);
  await withCluster(invocation, ({ admin }) => admin.setDemoted(nodeId, false, { signal }));
  if (flags.format === "json") output.json({ nodeId, isDemoted: false });
  else output.print(`node ${nodeId} is readmitted, and rejoins each ISR once it has caught up`);
  return exitCodes.ok.code;
}

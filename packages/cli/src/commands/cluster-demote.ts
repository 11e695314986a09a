// `varve cluster demote`: takes a node's leaderships and ISR seats, so that acks no longer wait for it.

import { nodeOfBroker } from "@varve/model";
import { withCluster } from "../cluster/connection.ts";
import { listPartitions } from "../cluster/list-partitions.ts";
import type { Invocation } from "../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../definition/flag-tables.ts";
import { parseNodeId } from "../parsing/ids.ts";
import { exitCodes } from "../process/exit-codes.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const nodeId = parseNodeId(args[0]!);
  const partitions = await withCluster(invocation, async (varve) => {
    await varve.admin.setDemoted(nodeId, true, { signal });
    return listPartitions(varve, undefined, signal);
  });
  const isOnNode = (id: number | undefined) => id !== undefined && (id === nodeId || nodeOfBroker(id) === nodeId);
  const leads = partitions.filter(({ leader }) => isOnNode(leader)).length;
  const inSync = partitions.filter(({ inSyncReplicas }) => inSyncReplicas.some(isOnNode)).length;
  if (flags.format === "json") output.json({ nodeId, isDemoted: true, leads, inSync });
  else {
    output.print(`node ${nodeId} is demoted until \`varve cluster readmit ${nodeId}\``);
    if (inSync > 0) output.print(`partitions that still need it in the ISR: ${inSync}, of which it leads ${leads}`);
  }
  return exitCodes.ok.code;
}

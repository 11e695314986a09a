// `varve cluster demote`: moves a node's leaderships and removes it from the ISRs, so that acks no longer wait for it.

import { nodeOfBroker } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { parseNodeId } from "../../parsing/ids.ts";
import { listPartitions, type TopicPartitionDescription } from "../../queries/list-partitions.ts";
import { pollUntil } from "../../queries/polling.ts";

/**
 * How long to wait for a broker's demotion to show in the cluster's description. By then a lagging broker has
 * learned of it, or reports its metadata as stale so that the SDK asks another.
 */
const catchUpMsMax = 5_000;

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const nodeId = parseNodeId(args[0]!);
  const isOnNode = (id: number | undefined) => id !== undefined && (id === nodeId || nodeOfBroker(id) === nodeId);
  const mayLeave = ({ inSyncReplicas }: TopicPartitionDescription) =>
    inSyncReplicas.length > 1 && inSyncReplicas.some(isOnNode);
  const partitions = await withCluster(invocation, async (varve) => {
    await varve.admin.setDemoted(nodeId, true, { signal });
    // The listing can predate the demotion, above all if the sick node itself took the request.
    const list = () => listPartitions(varve, undefined, signal);
    const timeoutMs = Math.min(flags.timeout, catchUpMsMax);
    return pollUntil(invocation, list, (listed) => !listed.some(mayLeave), { timeoutMs, signal });
  });
  const leads = partitions.filter(({ leader }) => isOnNode(leader)).length;
  const inSync = partitions.filter(({ inSyncReplicas }) => inSyncReplicas.some(isOnNode)).length;
  if (flags.format === "json") output.json({ nodeId, isDemoted: true, leads, inSync });
  else {
    output.print(`node ${nodeId} is demoted until \`varve cluster readmit ${nodeId}\``);
    if (inSync > 0) output.print(`partitions that still need it in the ISR: ${inSync}, of which it leads ${leads}`);
  }
  return exitCodes.ok.code;
}

// `varve cluster remove`: unregisters a stopped node that has no replicas left.

import { ClusterError } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitOf } from "../../failures/exit-codes.ts";
import { CommandError } from "../../failures/failure.ts";
import { parseNodeId } from "../../parsing/ids.ts";
import { removeNodeAdvice } from "./membership-advice.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const nodeId = parseNodeId(args[0]!);
  await withCluster(invocation, async ({ admin }) => {
    try {
      await admin.removeBroker(nodeId, { signal });
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "INVALID_REQUEST") throw error;
      const help = removeNodeAdvice(nodeId, await admin.describeHealth({ signal }));
      throw new CommandError(exitOf(error.code), error.message, { cause: error, help });
    }
  });
  if (flags.format === "json") output.json({ nodeId, isRemoved: true });
  else output.print(`node ${nodeId} is removed`);
  return 0;
}

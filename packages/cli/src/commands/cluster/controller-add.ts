// `varve controller add`: adds a running node to the quorum. It votes once it has caught up.

import { ClusterError, type ClusterHealth } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes, exitOf } from "../../failures/exit-codes.ts";
import { CommandError } from "../../failures/failure.ts";
import { pollUntil } from "../../queries/polling.ts";
import { addControllerAdvice, missingControllers } from "./membership-advice.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const { nodeId, address } = parseVoter(args[0]!);
  const isVoter = ({ controllers }: ClusterHealth) => controllers.some(({ id }) => id === nodeId);
  const health = await withCluster(invocation, async ({ admin }) => {
    try {
      await admin.addController(nodeId, address, { signal });
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "INVALID_REQUEST") throw error;
      const help = addControllerAdvice(await admin.describeHealth({ signal }));
      throw new CommandError(exitOf(error.code), error.message, { cause: error, help });
    }
    return pollUntil(invocation, () => admin.describeHealth({ signal }), isVoter, { timeoutMs: flags.timeout, signal });
  });
  const votes = isVoter(health);
  if (flags.format === "json") output.json({ nodeId, address, votes });
  else if (votes) output.print(`node ${nodeId} is a voting controller`);
  if (votes) return exitCodes.ok.code;
  const why = missingControllers(health) ?? `it has not caught up on metadata; is it reachable at ${address}?`;
  say(`varve: node ${nodeId} does not vote yet: ${why}`);
  return exitCodes.conditionNotMet.code;
}

/**
 * Parses a controller's id and address, written `4@host:port` as in controller.quorum.voters.
 * @throws {UsageError}
 */
function parseVoter(text: string): { readonly nodeId: number; readonly address: string } {
  const match = /^(\d{1,10})@([^@\s]+:\d{1,5})$/.exec(text);
  if (match !== null) return { nodeId: Number(match[1]), address: match[2]! };
  throw new UsageError([`expected the node's id and cluster.listener, as in 4@10.0.0.4:7071, not "${text}"`]);
}

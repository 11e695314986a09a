// `varve cluster drain`: moves leadership off a broker. SIGTERM does that too; this command lets an
// operator confirm it before stopping the broker.

import type { Varve } from "@varve/client";
import { failureOf, nodeOfBroker } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { parseNodeId } from "../../parsing/ids.ts";
import { listPartitions, type TopicPartitionDescription } from "../../queries/list-partitions.ts";
import { pollUntil } from "../../queries/polling.ts";
import { plainCounted } from "../../terminal/table.ts";
import type { drainFlags } from "./cluster-flags.ts";
import { stopObstacles } from "./stop-obstacles.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof drainFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const nodeId = parseNodeId(args[0]!);
  const isDraining = !flags.undo;
  const { led, verdict } = await withCluster(invocation, async (varve) => {
    await varve.admin.setDraining(nodeId, isDraining, { signal });
    // A node's id stands for all its brokers.
    const { brokers } = await varve.admin.describeCluster({ signal });
    const extras = brokers.map(({ id }) => id).filter((id) => id !== nodeId && nodeOfBroker(id) === nodeId);
    for (const id of extras) await varve.admin.setDraining(id, isDraining, { signal });
    const drained: readonly (number | undefined)[] = [nodeId, ...extras];
    const list = async () => {
      const all = await listPartitions(varve, undefined, signal);
      return { all, led: all.filter(({ leader }) => drained.includes(leader)) };
    };
    const { all, led } = await pollUntil(invocation, list, ({ led }) => !isDraining || led.length === 0, {
      timeoutMs: flags.timeout,
      signal,
    });
    const hasVerdict = isDraining && led.length === 0 && flags.format !== "json";
    return { led, verdict: hasVerdict ? await stopVerdict(varve, nodeId, all, signal) : undefined };
  });
  const leads = led.length;
  if (flags.format === "json") output.json({ nodeId, isDraining, leads });
  else if (!isDraining)
    output.print(`node ${nodeId} may lead again; \`varve partition elect\` restores the preferred leaders`);
  else if (verdict !== undefined) output.print(verdict);
  if (!isDraining || leads === 0) return exitCodes.ok.code;
  const advice = led.some(({ replicas }) => replicas.length === 1)
    ? "`varve partition ls` shows which have one replica only, and `varve partition move` puts them on other nodes"
    : "`varve cluster health` has details";
  say(
    `varve: node ${nodeId} still leads ${plainCounted(leads, "partition")}: ${leads === 1 ? "it has" : "they have"} no other in-sync replica; ${advice}`,
  );
  return exitCodes.conditionNotMet.code;
}

/**
 * Returns a message that says whether a drained node is safe to stop. The drain has succeeded, so a check that
 * cannot be made must not fail the command.
 */
async function stopVerdict(
  varve: Varve,
  nodeId: number,
  partitions: readonly TopicPartitionDescription[],
  signal: AbortSignal,
): Promise<string> {
  const drained = `node ${nodeId} leads no partitions`;
  try {
    const obstacles = await stopObstacles(varve, nodeId, partitions, signal);
    if (obstacles.length === 0) return `${drained} and can be stopped`;
    return `${drained}, but is not safe to stop: ${obstacles.join(", and ")}; \`varve cluster health\` has details`;
  } catch (error) {
    signal.throwIfAborted();
    return `${drained}, but whether it is safe to stop is unknown: ${failureOf(error).message}; check its /stopz`;
  }
}

// `varve partition verify`: compares replicas. Each broker reads all committed records on its disk.

import type { SizedTopic } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { listPartitions } from "../../queries/list-partitions.ts";
import { sized } from "../../terminal/table.ts";
import { type Comparison, compareReplicas } from "./replica-comparison.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const comparisons: Comparison[] = [];
  await withCluster(invocation, async (varve) => {
    let sizes: SizedTopic | undefined;
    for (const partition of await listPartitions(varve, args[0], signal)) {
      if (sizes?.name !== partition.topic) [sizes] = await varve.admin.describeSizes([partition.topic], { signal });
      const localStart = sizes?.partitions[partition.partition]?.tier?.localStartOffset;
      const comparison = await compareReplicas(varve.admin, partition, signal, localStart);
      comparisons.push(comparison);
      if (flags.format === "text") for (const line of linesOf(comparison)) output.print(line);
      if (output.isFull) await output.ready();
    }
  });
  if (flags.format === "json") output.json(comparisons);
  const kinds = comparisons.flatMap(({ replicas }) => replicas.map(({ verdict }) => verdict.kind));
  if (kinds.includes("differs")) {
    say(
      "varve: replicas differ; a corrupt range is repaired if another replica has it intact, so verify again. " +
        "`varve cluster health` names the ranges that cannot be repaired. A checksum mismatch is never repaired automatically",
    );
    return exitCodes.failed.code;
  }
  if (!kinds.includes("incomplete")) return exitCodes.ok.code;
  say("varve: not all replicas could be compared; `varve cluster health --wait` waits until they can be");
  return exitCodes.partial.code;
}

function linesOf({ topic, partition, from, below, bytes, replicas }: Comparison): readonly string[] {
  const same = replicas.filter(({ verdict }) => verdict.kind === "same").map(({ nodeId }) => nodeId);
  const lines = [`${topic}-${partition}  offsets ${from} to ${below}, ${sized(bytes)}: the same on ${same.join(", ")}`];
  for (const { nodeId, verdict } of replicas) {
    if (verdict.kind === "differs")
      lines.push(
        `DIFFERS  ${topic}-${partition} on node ${nodeId}, offsets ${verdict.from} to ${verdict.below}: ${verdict.why}`,
      );
    if (verdict.kind === "incomplete")
      lines.push(`not compared  ${topic}-${partition} on node ${nodeId}: ${verdict.why}`);
  }
  return lines;
}

// `varve partition ls`: lists partitions with their leaders, replicas and ISRs.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { listPartitions } from "../../queries/list-partitions.ts";
import { table } from "../../terminal/table.ts";
import type { partitionListFlags } from "../cluster/cluster-flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof partitionListFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const all = await withCluster(invocation, (varve) => listPartitions(varve, args[0], signal));
  const shown = flags.unhealthy
    ? all.filter(
        ({ leader, replicas, inSyncReplicas }) => leader === undefined || inSyncReplicas.length < replicas.length,
      )
    : all;
  if (flags.format === "json")
    output.json(shown.map((partition) => ({ ...partition, leader: partition.leader ?? null })));
  else if (shown.length === 0)
    say(
      flags.unhealthy
        ? "all partitions have a leader and a full ISR"
        : "no partitions; `varve topic create NAME` creates a topic",
    );
  else {
    const rows = shown.map(({ topic, partition, leader, leaderEpoch, replicas, inSyncReplicas }) => {
      return [topic, partition, leader ?? "none", leaderEpoch, replicas.join(","), inSyncReplicas.join(",")];
    });
    output.print(table(["TOPIC", "PARTITION", "LEADER", "EPOCH", "REPLICAS", "IN SYNC"], rows));
  }
  return 0;
}

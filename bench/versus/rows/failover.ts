// Measures the time from SIGKILL of one of three nodes until every partition accepts writes again.

import { workload } from "../clients/client.ts";
import type { System } from "../cluster.ts";
import type { RowContext, Sample } from "../row.ts";
import { settle } from "../settle.ts";
import { createTopic, untilInSync, untilWritable } from "../topics.ts";

/** Successive pairs kill the nodes in turn, so some runs include a controller election. */
export async function measureFailover(system: System, { testbed }: RowContext, pair: number): Promise<Sample> {
  const cluster = await testbed.cluster(system, { nodeCount: 3 });
  const victim = pair % cluster.nodes.length;
  // A new topic has leaders on every node.
  await using topic = await createTopic(cluster, workload.partitions, true);
  await settle(testbed.directory, testbed.pids);
  const killedMs = performance.now();
  await cluster.killNode(victim);
  await untilWritable(cluster, topic);
  const firstAckMs = performance.now() - killedMs;
  await cluster.startNode(victim);
  await untilInSync(cluster, topic);
  return { firstAckMs };
}

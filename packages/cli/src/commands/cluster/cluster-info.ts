// `varve cluster info`: shows the cluster's id, active controller, size and health.

import { healthProblems } from "@varve/client/tooling";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { flags, output, signal } = invocation;
  const [health, topics] = await withCluster(invocation, ({ admin }) =>
    Promise.all([admin.describeHealth({ signal }), admin.listTopics({ signal })]),
  );
  const { clusterId, controllerId, brokers, partitionCount, featureLevel } = health;
  const problems = healthProblems(health).length;
  const up = brokers.filter(({ isFenced }) => !isFenced).length;
  if (flags.format === "json") {
    const counts = { brokers: brokers.length, brokersUp: up, topics: topics.length, partitions: partitionCount };
    output.json({ clusterId, controllerId: controllerId ?? null, ...counts, featureLevel, isHealthy: problems === 0 });
    return 0;
  }
  output.print(`cluster     ${clusterId}`);
  output.print(`controller  ${controllerId === undefined ? "none is active" : `node ${controllerId}`}`);
  output.print(`brokers     ${up} of ${brokers.length} up`);
  output.print(
    `topics      ${topics.length}, with ${partitionCount} ${partitionCount === 1 ? "partition" : "partitions"}`,
  );
  output.print(`features    level ${featureLevel}`);
  output.print(`health      ${problems === 0 ? "healthy" : "`varve cluster health` says what is wrong"}`);
  return 0;
}

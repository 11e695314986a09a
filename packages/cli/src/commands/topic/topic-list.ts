// `varve topic ls`: the topics of a cluster, with their sizes.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { table } from "../../terminal/table.ts";
import { sizedOrUnknown } from "./sizes.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const rows = await withCluster(invocation, async ({ admin }) => {
    const topics = await admin.listTopics({ signal });
    const described = await admin.describeSizes(
      topics.map(({ name }) => name),
      { signal },
    );
    const sizes = new Map(described.map((topic) => [topic.topicId, topic]));
    return topics.map(({ name, topicId, partitionCount: partitions, replicationFactor, pipeline }) => {
      const { records = null, bytes = null, diskBytes = null } = sizes.get(topicId) ?? {};
      return { name, topicId, partitions, replicationFactor, records, bytes, diskBytes, pipeline };
    });
  });
  const hasRoles = rows.some(({ pipeline }) => pipeline !== undefined);
  if (flags.format === "json") output.json(rows);
  else if (rows.length === 0) say("no topics; `varve topic create NAME` creates one");
  else
    output.print(
      table(
        ["TOPIC", "PARTITIONS", "REPLICAS", "ID", "RECORDS", "SIZE", "ON DISK", ...(hasRoles ? ["ROLE"] : [])],
        rows.map((row) => [
          row.name,
          row.partitions,
          row.replicationFactor,
          row.topicId,
          row.records ?? "?",
          sizedOrUnknown(row.bytes),
          sizedOrUnknown(row.diskBytes),
          ...(hasRoles ? [row.pipeline?.role ?? "-"] : []),
        ]),
      ),
    );
  return 0;
}

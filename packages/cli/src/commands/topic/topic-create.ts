// `varve topic create`: creates a topic.

import { ClusterError } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { parseTopicSettings } from "../../parsing/topic-settings.ts";
import type { topicCreateFlags } from "./topic-flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof topicCreateFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const name = args[0]!;
  const config = parseTopicSettings("--config", flags.config);
  const spec = { name, partitions: flags.partitions, replicationFactor: flags["replication-factor"], config };
  const isDryRun = flags["dry-run"];
  const topic = await withCluster(invocation, async ({ admin }) => {
    try {
      return { created: !isDryRun, ...(await admin.createTopic(spec, { validateOnly: isDryRun, signal })) };
    } catch (error) {
      const alreadyExists = error instanceof ClusterError && error.code === "TOPIC_ALREADY_EXISTS";
      if (!alreadyExists || !flags["if-not-exists"]) throw error;
      const { topicId, partitions } = await admin.describeTopic(name, { signal });
      return {
        created: false,
        name,
        topicId,
        partitionCount: partitions.length,
        replicationFactor: partitions[0]?.replicas.length ?? 0,
      };
    }
  });
  const { created, topicId, partitionCount, replicationFactor } = topic;
  if (flags.format === "json") output.json({ name, created, topicId, partitions: partitionCount, replicationFactor });
  else {
    const what = created ? "created" : isDryRun ? "could be created" : "already exists";
    output.print(
      `${name} ${what}: ${partitionCount} ${partitionCount === 1 ? "partition" : "partitions"}, ${replicationFactor} ${replicationFactor === 1 ? "replica" : "replicas"} each, id ${topicId}`,
    );
  }
  return 0;
}

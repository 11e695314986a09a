// Reports local logs with records that cannot be read.

import type { PartitionLog } from "@varve/log";
import type { BrokerContext } from "../context.ts";
import type { LocalFinding } from "./health-sources.ts";

export function corruptLogs({ logs }: Pick<BrokerContext, "logs">): readonly PartitionLog[] {
  return [...logs.logs()].filter(({ id }) => logs.isCorrupt(id));
}

export function* corruptionFindings(
  context: Pick<BrokerContext, "logs" | "metadata" | "nodeId">,
): Iterable<LocalFinding> {
  for (const { id } of corruptLogs(context)) {
    const topic = context.metadata.image.topics.get(id.topicId);
    if (topic === undefined) continue;
    const isReplicated = (topic.partitions.get(id.partition)?.replicas.length ?? 1) > 1;
    yield {
      kind: "corrupt-log",
      severity: "problem",
      what: `the log of ${topic.name}-${id.partition} on broker ${context.nodeId} has corrupt records`,
      next: isReplicated
        ? "it is replicated again as soon as another replica is in sync"
        : "there is no other replica; locate the range with `varve log verify`, and read past it with `varve consume --skip-damaged`",
      resources: [{ type: "topic", name: topic.name }],
    };
  }
}

// Reports local logs with records that cannot be read.

import type { PartitionLog } from "@varve/log";
import type { BrokerContext } from "../context.ts";
import type { FailedRepair } from "../repair/repairs.ts";
import type { LocalFinding } from "./health-sources.ts";

const skipAdvice = "read past it with `varve consume --skip-damaged`";

export function corruptLogs({ logs }: Pick<BrokerContext, "logs">): readonly PartitionLog[] {
  return [...logs.logs()].filter(({ id }) => logs.isCorrupt(id));
}

export function* corruptionFindings(
  context: Pick<BrokerContext, "logs" | "metadata" | "nodeId" | "repairs">,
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
        ? adviceFor(context.repairs?.failureOf(id))
        : `there is no other replica; locate the range with \`varve log verify\`, and ${skipAdvice}`,
      resources: [{ type: "topic", name: topic.name }],
    };
  }
}

function adviceFor(failure: FailedRepair | undefined): string {
  const range = failure?.ranges[0];
  if (failure === undefined || range === undefined) return "it is being repaired from other replicas";
  const offsets = `offsets ${range.from} to ${range.below - 1}`;
  if (failure.problems.length > 0) return `the repair of ${offsets} is being retried: ${failure.problems.join("; ")}`;
  if (failure.mayBeInSyncElsewhere) return "it is being repaired from other replicas";
  return `no replica has ${offsets} intact, and no follower can copy that range; ${skipAdvice}, or delete the records below offset ${range.below}`;
}

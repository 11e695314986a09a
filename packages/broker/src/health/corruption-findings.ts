// Reports local logs with records that cannot be read.

import type { PartitionLog } from "@varve/log";
import { effectiveMinInSync, type PartitionImage, type TopicImage } from "@varve/metadata";
import { commandAdvice, isStateTopic } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { stateLossAdvice } from "../coordinators/state-findings.ts";
import type { LocalFinding } from "../health-sources.ts";
import type { FailedRepair } from "../repair/repairs.ts";

type Context = Pick<BrokerContext, "logs" | "metadata" | "nodeId" | "repairs">;

interface CorruptPartition {
  readonly topic: TopicImage;
  readonly partition: number;
  readonly state: PartitionImage | undefined;
  readonly failure: FailedRepair | undefined;
}

const skipAdvice = "read past it with `varve consume --skip-damaged`";
const repairing = "it is being repaired from other replicas";

export function corruptLogs({ logs }: Pick<BrokerContext, "logs">): readonly PartitionLog[] {
  return [...logs.logs()].filter(({ id }) => logs.isCorrupt(id));
}

export function* corruptionFindings(context: Context): Iterable<LocalFinding> {
  for (const { id } of corruptLogs(context)) {
    const { topicId, partition } = id;
    const topic = context.metadata.image.topics.get(topicId);
    if (topic === undefined) continue;
    const state = topic.partitions.get(partition);
    yield {
      kind: "corrupt-log",
      severity: "problem",
      what: `the log of ${topic.name}-${partition} on broker ${context.nodeId} has corrupt records`,
      next: adviceFor(context, { topic, partition, state, failure: context.repairs?.failureOf(id) }),
      resources: [{ type: "topic", name: topic.name }],
    };
  }
}

function adviceFor({ metadata, nodeId }: Context, { topic, partition, state, failure }: CorruptPartition): string {
  const isState = isStateTopic(topic.name, topic.config);
  if (state === undefined || state.replicas.length <= 1) {
    const advice = isState
      ? stateLossAdvice(topic.name)
      : `locate the range with \`varve log verify\`, and ${skipAdvice}`;
    return `there is no other replica; ${advice}`;
  }
  const range = failure?.ranges[0];
  if (failure === undefined || range === undefined) return repairing;
  const offsets = `offsets ${range.from} to ${range.below - 1}`;
  const giveUp = isState ? stateLossAdvice(topic.name) : deletionAdvice(topic, partition, state, range.below);
  if (failure.problems.length === 0)
    return failure.mayBeInSyncElsewhere
      ? repairing
      : `no replica has ${offsets} intact, and no follower can copy that range; ${giveUp}`;
  const retrying = `the repair of ${offsets} is being retried: ${failure.problems.join("; ")}`;
  const down = state.replicas.filter((id) => metadata.image.brokers.get(id)?.isFenced !== false);
  if (down.length === 0 || state.leader !== nodeId || failure.mayBeInSyncElsewhere) return retrying;
  const effect = state.targetReplicas.length > 0 ? ", so the partition's move waits" : "";
  return `${retrying}. Broker ${down.join(" or ")} may have the only intact copy${effect}: start it. If it is gone for good, ${giveUp}`;
}

/** The advice for removing a corrupt range that ends at the offset `below`, so that followers can copy the rest. */
function deletionAdvice({ name, config }: TopicImage, partition: number, state: PartitionImage, below: number): string {
  const save = "save the readable records with `varve consume --skip-damaged`";
  const body = JSON.stringify({ before: { offsets: [{ partition, offset: below }] } });
  const remove = `delete all records below offset ${below} with \`POST /v1/topics/${name}/delete-records ${body}\``;
  const minInSync = config["min.insync.replicas"];
  const inSync = state.inSyncReplicas.length;
  if (inSync >= effectiveMinInSync(minInSync, state)) return `${save}, and ${remove}`;
  // DeleteRecords needs min ISR, which no follower can restore before the range is gone.
  const lower = commandAdvice("topic alter", name, "--set", `min.insync.replicas=${Math.max(1, inSync)}`);
  return `${save}, run ${lower}, ${remove}, and set min.insync.replicas back to ${minInSync}`;
}

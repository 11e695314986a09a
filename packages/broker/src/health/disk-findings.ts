// Reports a disk that makes this broker reject writes.

import { internalTopicNames } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { BrokerContext } from "../context.ts";
import { gather, type LocalFinding, sourceMsMax } from "../health-sources.ts";

/** How many partitions the advice for a full disk names. */
const namedLogsMax = 3;

/** @param finishedEnd finds the offset below which a partition's queues have finished every job, if it has any. */
export async function diskFindings(
  context: Pick<BrokerContext, "clock" | "logs" | "nodeId" | "partitions">,
  finishedEnd: (partition: Partition, signal: AbortSignal) => Promise<number | undefined>,
  signal: AbortSignal,
): Promise<LocalFinding[]> {
  const { clock, logs, nodeId } = context;
  const { writeRejection } = logs;
  if (writeRejection === undefined) return [];
  const largest = largestLogs(context);
  const jobAdvice = await gather(clock, sourceMsMax / 2, signal, largest, async (partition, within) => {
    const end = (await finishedEnd(partition, within)) ?? 0;
    const name = `${partition.topicName}-${partition.id.partition}`;
    return end > partition.log.logStart ? [`the queues of ${name} have finished every job below offset ${end}`] : [];
  });
  const stateEffect =
    logs.rejectionOf("state") === undefined
      ? "commits and acks use the reserve"
      : "the reserve is used up, so commits and acks wait";
  const finding: LocalFinding = {
    kind: "disk-full",
    severity: "problem",
    what: `the disk of broker ${nodeId} is below disk.free.bytes: producers are rejected there; ${stateEffect}`,
    next: [writeRejection.message, ...segmentAdvice(largest), ...jobAdvice, ...tieredAdvice(context)].join("; "),
    resources: [],
  };
  return [finding];
}

/** The largest logs whose records can be deleted. */
function largestLogs({ partitions }: Pick<BrokerContext, "partitions">): readonly Partition[] {
  return [...partitions.all()]
    .filter(
      ({ topicName, config }) => !internalTopicNames.includes(topicName) && config["cleanup.policy"].includes("delete"),
    )
    .filter(({ config, log }) => !config["remote.storage.enable"] && log.oldestSegment.bytes > 0)
    .sort((one, other) => other.log.byteLength - one.log.byteLength)
    .slice(0, namedLogsMax);
}

/** The advice for a full disk: the lowest offsets whose deletion frees space. */
function segmentAdvice(largest: readonly Partition[]): readonly string[] {
  if (largest.length === 0) return [];
  const offsets = largest.map(({ topicName, id, log: { oldestSegment } }) => {
    return `below offset ${oldestSegment.end} of ${topicName}-${id.partition} frees ${oldestSegment.bytes} bytes`;
  });
  return [
    `only whole segments are freed: deleting the records ${offsets.join(", ")}, but includes any that a group or queue has not finished`,
  ];
}

/**
 * The advice for a full disk on a broker with tiered topics. DeleteRecords and retention would also delete their
 * remote history, which uses no disk.
 */
function tieredAdvice({ partitions }: Pick<BrokerContext, "partitions">): readonly string[] {
  if (![...partitions.all()].some(({ config }) => config["remote.storage.enable"])) return [];
  return [
    "on a tiered topic, do not delete records or shorten retention.*, which also deletes its remote history: make sure that the object store accepts uploads, and lower local.retention.* and segment.ms",
  ];
}

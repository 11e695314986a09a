// Reports a disk that makes this broker reject writes.

import { internalTopicNames } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import type { LocalFinding } from "../health-sources.ts";

/** How many partitions the advice for a full disk names. */
const namedLogsMax = 3;

export function* diskFindings(context: Pick<BrokerContext, "logs" | "nodeId" | "partitions">): Iterable<LocalFinding> {
  const { logs, nodeId } = context;
  if (logs.writeRejection === undefined) return;
  const stateEffect =
    logs.rejectionOf("state") === undefined
      ? "commits and acks use the reserve"
      : "the reserve is used up, so commits and acks wait";
  yield {
    kind: "disk-full",
    severity: "problem",
    what: `the disk of broker ${nodeId} is below disk.free.bytes: producers are rejected there; ${stateEffect}`,
    next: [logs.writeRejection.message, ...segmentAdvice(context), ...tieredAdvice(context)].join("; "),
    resources: [],
  };
}

/**
 * The advice for a full disk: the lowest offsets whose deletion frees space, for the largest logs whose records
 * can be deleted.
 */
function segmentAdvice({ partitions }: Pick<BrokerContext, "partitions">): readonly string[] {
  const largest = [...partitions.all()]
    .filter(
      ({ topicName, config }) => !internalTopicNames.includes(topicName) && config["cleanup.policy"].includes("delete"),
    )
    .filter(({ config, log }) => !config["remote.storage.enable"] && log.oldestSegment.bytes > 0)
    .sort((one, other) => other.log.byteLength - one.log.byteLength)
    .slice(0, namedLogsMax);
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

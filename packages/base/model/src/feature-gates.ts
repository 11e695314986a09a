// Checks that a topic setting, a feature or a node is allowed at the cluster's feature level.

import { inertTopicConfigTable } from "./config/inert-topic-config.ts";
import { managedTopicConfigTable } from "./config/managed-topic-config.ts";
import { pulsarTopicConfigTable } from "./config/pulsar-topic-config.ts";
import { configValueLengthMax, throttledReplicasTable } from "./config/throttled-replicas.ts";
import { baseBatchBytesMax, parseTopicConfig } from "./config/topic-config.ts";
import { ClusterError } from "./errors.ts";
import { type FeatureLevelRange, featureLevels } from "./feature-levels.ts";
import { catalogTopicName, queueTopicName, transactionTopicName } from "./internal-topics.ts";

/**
 * A topic setting, or one value or list item of it, that is allowed only from a feature level on, since older
 * nodes cannot replay it.
 */
export interface ConfigGate {
  readonly level: number;
  readonly key: string;
  readonly value?: string;
  /** If set, only values larger than this need the feature level. */
  readonly above?: number;
  /** If set, only values with more characters than this need the feature level. */
  readonly longerThan?: number;
  /** If set, the setting needs the feature level only on this topic. */
  readonly topicName?: string;
}

const configGates: readonly ConfigGate[] = [
  // A coordinator cannot start without its compacted topic.
  { level: featureLevels.transactions, key: "cleanup.policy", value: "compact", topicName: transactionTopicName },
  { level: featureLevels.queues, key: "cleanup.policy", value: "compact", topicName: queueTopicName },
  { level: featureLevels.catalog, key: "cleanup.policy", value: "compact", topicName: catalogTopicName },
  { level: featureLevels.tieredStorage, key: "remote.storage.enable", value: "true" },
  { level: featureLevels.tieredStorage, key: "remote.storage.restore" },
  // Nodes from before tiered storage store these without acting on them.
  { level: featureLevels.kafkaAdmin, key: "remote.storage.enable" },
  { level: featureLevels.kafkaAdmin, key: "local.retention.bytes" },
  { level: featureLevels.kafkaAdmin, key: "local.retention.ms" },
  { level: featureLevels.queueRetention, key: "retention.strict" },
  { level: featureLevels.compaction, key: "cleanup.policy", value: "compact" },
  { level: featureLevels.compaction, key: "delete.retention.ms" },
  { level: featureLevels.compaction, key: "max.compaction.lag.ms" },
  { level: featureLevels.compaction, key: "min.cleanable.dirty.ratio" },
  { level: featureLevels.compaction, key: "min.compaction.lag.ms" },
  { level: featureLevels.compaction, key: "compression.type" },
  { level: featureLevels.compaction, key: "flush.messages" },
  { level: featureLevels.compaction, key: "flush.ms" },
  { level: featureLevels.compaction, key: "segment.jitter.ms" },
  { level: featureLevels.compaction, key: "max.message.bytes", above: baseBatchBytesMax },
  ...Object.keys(throttledReplicasTable).flatMap((key) => [
    { level: featureLevels.moveThrottles, key, longerThan: configValueLengthMax },
    { level: featureLevels.kafkaAdmin, key },
  ]),
  { level: featureLevels.restoreOrigins, key: "restore.origins" },
  { level: featureLevels.mirroredPipelines, key: "mirror.staged.since" },
  ...Object.keys(managedTopicConfigTable).map((key) => ({ level: featureLevels.mirrors, key })),
  { level: featureLevels.defaultSizeLimits, key: "retention.bytes.default" },
  ...Object.keys(pulsarTopicConfigTable).map((key) => ({ level: featureLevels.pulsarSettings, key })),
  ...Object.keys(inertTopicConfigTable).map((key) => ({ level: featureLevels.kafkaAdmin, key })),
];

/** Finds the first rule by which a setting in a topic's `config` needs a higher feature level than `clusterLevel`. */
export function closedGate(
  config: ReadonlyMap<string, string>,
  clusterLevel: number,
  topic?: string,
): ConfigGate | undefined {
  return configGates.find(({ level, key, value, above, longerThan, topicName = topic }) => {
    const text = config.get(key);
    if (level <= clusterLevel || text === undefined || topicName !== topic) return false;
    if (longerThan !== undefined) return text.length > longerThan;
    if (above !== undefined) {
      const parsed = parseTopicConfig(new Map([[key, text]]));
      return "values" in parsed && Number(Object.values(parsed.values)[0]) > above;
    }
    // "1" is another spelling of true.
    if (value === "true" && text === "1") return true;
    return value === undefined || text.split(",").some((item) => item.trim() === value);
  });
}

/** Whether no topic can have `key` set, to any value, in a cluster at `clusterLevel`. */
export function isKeyGated(key: string, clusterLevel: number): boolean {
  return configGates.some(
    (gate) =>
      gate.key === key && gate.level > clusterLevel && (gate.value ?? gate.above ?? gate.longerThan) === undefined,
  );
}

/**
 * Builds the error for a topic setting that needs a higher feature level than the cluster has.
 * @param cause names the nodes that hold the level back.
 */
export function gateError(
  topicName: string,
  { level, key, value, above, longerThan }: ConfigGate,
  clusterLevel: number,
  cause: string,
): ClusterError {
  const setting = value === undefined ? key : `${key}=${value}`;
  const length = longerThan === undefined ? "" : ` of over ${longerThan} characters`;
  const problem = `${setting}${above === undefined ? length : ` above ${above}`} needs feature level ${level}, but the cluster is at level ${clusterLevel}`;
  return new ClusterError("UNSUPPORTED_VERSION", `${topicName}: ${problem}: ${cause}`);
}

/**
 * Checks that the cluster has reached the feature level that a feature needs.
 * @param feature as in "a throttled move".
 * @throws {ClusterError} UNSUPPORTED_VERSION while the cluster is below `level`.
 */
export function requireFeature(feature: string, level: number, clusterLevel: number): void {
  if (clusterLevel >= level) return;
  const problem = `${feature} needs feature level ${level}, but the cluster is at level ${clusterLevel}`;
  throw new ClusterError("UNSUPPORTED_VERSION", `${problem}: upgrade every node, and check feature.level.max`);
}

/**
 * Checks that a node supports the cluster's feature level.
 * @throws {ClusterError} UNSUPPORTED_VERSION when `node` (as in "broker 3") cannot run at `clusterLevel`.
 */
export function requireFeatureLevel(node: string, { min, max }: FeatureLevelRange, clusterLevel: number): void {
  if (min <= clusterLevel && clusterLevel <= max) return;
  const problem =
    max < clusterLevel ? `supports only level ${max}; upgrade it` : `needs level ${min}; upgrade the cluster first`;
  throw new ClusterError(
    "UNSUPPORTED_VERSION",
    `the cluster is at feature level ${clusterLevel}, but ${node} ${problem}`,
  );
}

// Reads the source's brokers, topics and topic settings.

import type { Outcome, SourceCluster, SourceTopic } from "@varve/api";
import { ClusterError, internalTopicNames } from "@varve/model";
import { formatAddress } from "@varve/runtime";
import { DescribeConfigs, Metadata } from "../schemas/index.ts";
import { zeroUuid } from "../wire/schema.ts";
import type { SourceBrokers } from "./brokers.ts";
import type { Reply } from "./connection.ts";
import { failed, ok, omitted, sourceError } from "./errors.ts";

export const topicResourceType = 2;
const topicOverrideSource = 1;
const topicsPerRequest = 500;
/** The settings that decide which records a topic keeps and accepts. */
const inheritedKeys: ReadonlySet<string> = new Set([
  "cleanup.policy",
  "retention.ms",
  "retention.bytes",
  "delete.retention.ms",
  "max.message.bytes",
  "message.timestamp.type",
  "min.compaction.lag.ms",
]);

/**
 * Reads the source's topic metadata, and refreshes the brokers' addresses.
 * @param names null for all topics.
 */
export async function readMetadata(
  brokers: SourceBrokers,
  names: readonly string[] | null,
  signal: AbortSignal,
): Promise<Reply<typeof Metadata>> {
  const topics = names?.map((name) => ({ name })) ?? null;
  const metadata = await brokers.callAny(Metadata, { topics, allowAutoTopicCreation: false }, signal);
  if (metadata.errorCode !== 0) throw sourceError(metadata.errorCode, "Describe", "the cluster");
  if (metadata.brokers.length === 0)
    throw new ClusterError("BROKER_NOT_AVAILABLE", "the source lists no brokers; is it still starting?");
  brokers.addresses = new Map(metadata.brokers.map(({ nodeId, host, port }) => [nodeId, formatAddress(host, port)]));
  return metadata;
}

export async function describeCluster(brokers: SourceBrokers, signal: AbortSignal): Promise<SourceCluster> {
  const { clusterId, topics } = await readMetadata(brokers, null, signal);
  if (clusterId === null) throw new ClusterError("BROKER_NOT_AVAILABLE", "the source has no cluster id yet");
  const listed = topics.filter(({ isInternal, name }) => !isInternal && !internalTopicNames.includes(name ?? ""));
  return { clusterId, topics: listed.map(toSourceTopic), nextProducerId: undefined };
}

/**
 * Converts a topic of a Metadata response.
 * @throws {ClusterError} if it has no id.
 */
export function toSourceTopic({
  errorCode,
  name,
  topicId,
  partitions,
}: Reply<typeof Metadata>["topics"][number]): SourceTopic {
  if (name === null || topicId === zeroUuid) {
    if (errorCode !== 0) throw sourceError(errorCode, "Describe", `topic ${name}`);
    const advice = "a mirror needs inter.broker.protocol.version 2.8 or later";
    throw new ClusterError("UNSUPPORTED_VERSION", `the source's topic ${name} has no id; ${advice}`);
  }
  const sorted = partitions.toSorted((one, other) => one.partitionIndex - other.partitionIndex);
  const isComplete = errorCode === 0 && sorted.every(({ partitionIndex }, at) => partitionIndex === at);
  const leaders = sorted.map(({ leaderId, leaderEpoch }) => ({
    leader: leaderId < 0 ? undefined : leaderId,
    leaderEpoch,
  }));
  return { topicId, name, partitions: isComplete ? leaders : [] };
}

export async function describeConfigs(
  brokers: SourceBrokers,
  names: readonly string[],
  signal: AbortSignal,
): Promise<readonly Outcome<ReadonlyMap<string, string>>[]> {
  const outcomes = new Map<string, Outcome<ReadonlyMap<string, string>>>();
  for (let at = 0; at < names.length; at += topicsPerRequest) {
    const resources = names
      .slice(at, at + topicsPerRequest)
      .map((resourceName) => ({ resourceType: topicResourceType, resourceName, configurationKeys: null }));
    const { results } = await brokers.callAny(DescribeConfigs, { resources }, signal);
    for (const result of results) outcomes.set(result.resourceName, toConfig(result));
  }
  return names.map((name) => outcomes.get(name) ?? omitted(`topic ${name}`));
}

function toConfig({
  errorCode,
  errorMessage,
  resourceName,
  configs,
}: Reply<typeof DescribeConfigs>["results"][number]): Outcome<ReadonlyMap<string, string>> {
  if (errorCode !== 0) return failed(sourceError(errorCode, "DescribeConfigs", `topic ${resourceName}`, errorMessage));
  const config = new Map<string, string>();
  for (const { name, value, configSource } of configs)
    if (value !== null && (configSource === topicOverrideSource || inheritedKeys.has(name))) config.set(name, value);
  return ok(config);
}

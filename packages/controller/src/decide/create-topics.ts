// Creates topics in request order. Each succeeds or fails independently.

import { type NewTopic, type Outcome, outcomeOf, type TopicSummary } from "@varve/api";
import type { MetadataImage, MetadataRecord } from "@varve/metadata";
import { canCollide, effectiveSetting, mirrorsOf, replayAll, unifiedName } from "@varve/metadata";
import type { TopicId } from "@varve/model";
import {
  ClusterError,
  invariant,
  offsetsTopicName,
  toTopicId,
  transactionTopicName,
  validateTopicName,
} from "@varve/model";
import { removedTopicsMax, requestTopicsMax, topicsMax } from "../limits.ts";
import type { Decision } from "./decision.ts";
import { keyIndexOverrides } from "./key-index-config.ts";
import { checkAssignments } from "./manual-assignments.ts";
import { checkPartitionCount, checkPartitionLimits, checkReplicationFactor, newPartitions } from "./new-partitions.ts";
import { expectedCount, place, placementOrder, upCount } from "./placement.ts";
import { checkTieredConfig } from "./tiered-config.ts";
import { checkTopicConfig } from "./topic-config.ts";

/**
 * The defaults for new topics from the controller's settings file. They apply where neither the request nor the
 * cluster's settings give a value.
 */
export interface TopicDefaults {
  readonly partitionCount: number;
  /** The default replication factor, which is capped at the number of nodes with a broker. */
  readonly replicationFactor: number;
}

export interface CreateTopicsRequest {
  readonly topics: readonly NewTopic[];
  /** Validates without writing. The response's ids are `noTopicId`. */
  readonly validateOnly: boolean;
  /** A fresh id for each of `topics`. */
  readonly topicIds: readonly TopicId[];
  readonly defaults: TopicDefaults;
  /**
   * Whether a mirror is creating the topics. Only a mirror may do so on a standby, a cluster that copies all
   * topics of another.
   */
  readonly isMirrored?: boolean;
}

/** Kafka's zero UUID: the id of a topic that was only validated. */
export const noTopicId: TopicId = toTopicId("AAAAAAAAAAAAAAAAAAAAAA");

/** The topic names and counts that earlier topics of the same CreateTopics request have used up. */
interface Taken {
  readonly names: Set<string>;
  /**
   * The names of the request's earlier topics, keyed by the name with `.` and `_` treated alike, to detect names
   * that collide.
   */
  readonly collidingNames: Map<string, string>;
  partitionCount: number;
  replicaCount: number;
}

/**
 * Creates topics, with one outcome for each.
 * @throws {ClusterError} INVALID_REQUEST when there are more than `requestTopicsMax` topics.
 */
export function createTopics(
  image: MetadataImage,
  request: CreateTopicsRequest,
): Decision<readonly Outcome<TopicSummary>[]> {
  const { topics, topicIds } = request;
  if (topics.length > requestTopicsMax) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `${topics.length} topics in one request, the limit is ${requestTopicsMax}`,
    );
  }
  const up = upCount(image);
  const duplicates = duplicateNames(topics);
  const taken: Taken = { names: new Set(), collidingNames: new Map(), partitionCount: 0, replicaCount: 0 };
  const records: MetadataRecord[] = [];
  const response = topics.map((topic, at) =>
    outcomeOf(() => {
      if (duplicates.has(topic.name))
        throw new ClusterError("INVALID_REQUEST", `the request names the topic ${quoteName(topic.name)} twice`);
      const created = createTopic(image, taken, topic, topicIds[at]!, up, request);
      records.push(...created.records);
      return created.response;
    }),
  );
  return { records, response };
}

function createTopic(
  image: MetadataImage,
  taken: Taken,
  topic: NewTopic,
  topicId: TopicId,
  up: number,
  { defaults, validateOnly, isMirrored }: CreateTopicsRequest,
): Decision<TopicSummary> {
  const { name, assignments } = topic;
  checkName(image, taken, name);
  if (!isMirrored) rejectOnStandby(image, name);
  const file = { "num.partitions": defaults.partitionCount, "default.replication.factor": defaults.replicationFactor };
  const partitionCount = topic.partitionCount ?? assignments?.length ?? effectiveSetting(image, file, "num.partitions");
  checkPartitionCount(name, partitionCount);
  const replicationFactor =
    topic.replicationFactor ??
    assignments?.[0]?.length ??
    Math.min(effectiveSetting(image, file, "default.replication.factor"), expectedCount(image));
  if (assignments !== undefined) checkAssignments(image, name, assignments, partitionCount, replicationFactor);
  checkReplicationFactor(image, name, replicationFactor, up);
  const given = checkTopicConfig(image, name, topic.config);
  const config = [...given, ...keyIndexOverrides(name, given, partitionCount)];
  checkTieredConfig(image, name, undefined, config);
  if (image.topics.size + taken.names.size >= topicsMax) {
    throw new ClusterError("POLICY_VIOLATION", `${name}: the cluster has ${topicsMax} topics, which is the limit`);
  }
  if (image.removedTopics.size >= removedTopicsMax) {
    const what = `${image.removedTopics.size} deleted topics await cleanup on brokers that are down, the limit is ${removedTopicsMax}`;
    throw new ClusterError(
      "POLICY_VIOLATION",
      `${name}: ${what}; start them, or remove them with \`varve cluster remove\``,
    );
  }
  const replicaCount = partitionCount * replicationFactor;
  checkPartitionLimits(image, name, taken, { partitionCount, replicaCount });
  invariant(!image.topics.has(topicId), `topic ${name}: the fresh id ${topicId} is taken`);

  const partitionsBefore = image.partitionCount + taken.partitionCount;
  taken.names.add(name);
  if (canCollide(name)) taken.collidingNames.set(unifiedName(name), name);
  taken.partitionCount += partitionCount;
  taken.replicaCount += replicaCount;
  const counts = { partitionCount, replicationFactor };
  if (validateOnly) return { records: [], response: { name, topicId: noTopicId, ...counts } };

  const records: MetadataRecord[] = [
    { kind: "topic", topicId, name },
    ...config.map(([key, value]) => ({ kind: "topic-config", topicId, key, value }) as const),
  ];
  // With the default factor, writes do not wait for the replicas of fenced nodes.
  const startCount = topic.replicationFactor ?? Math.min(replicationFactor, up);
  const places = placementOrder(image, startCount);
  // Rotate the starting broker, or the first would lead every single-partition topic.
  const placed = assignments ?? place(places, partitionsBefore % places.length, 0, partitionCount, startCount);
  records.push(...newPartitions(image, replayAll(image, records).topics.get(topicId)!, 0, placed, replicationFactor));
  return { records, response: { name, topicId, ...counts } };
}

function checkName(image: MetadataImage, taken: Taken, name: string): void {
  validateTopicName(name);
  if (image.topicIds.has(name)) throw new ClusterError("TOPIC_ALREADY_EXISTS", `topic ${name} exists`);
  if (!canCollide(name)) return;
  const other = image.collidingNames.get(unifiedName(name)) ?? taken.collidingNames.get(unifiedName(name));
  if (other === undefined) return;
  throw new ClusterError(
    "INVALID_TOPIC_EXCEPTION",
    `topic name ${name} collides with topic ${other}: they differ in '.' and '_' only`,
  );
}

/**
 * Rejects a new topic on a standby (a cluster that mirrors all topics of another), since its source may create one
 * of the same name. The offsets and transaction topics are allowed, because groups and transactions have their own
 * state here.
 */
function rejectOnStandby(image: MetadataImage, name: string): void {
  const standby = mirrorsOf(image).find(({ isStandby }) => isStandby);
  if (standby === undefined || name === offsetsTopicName || name === transactionTopicName) return;
  const problem = `this cluster is a standby, which has only its source's topics until \`varve mirror promote ${standby.name}\``;
  throw new ClusterError("POLICY_VIOLATION", `${name}: ${problem}`);
}

function duplicateNames(topics: readonly NewTopic[]): ReadonlySet<string> {
  const seen = new Set<string>();
  const duplicates = new Set<string>();
  for (const { name } of topics) {
    if (seen.has(name)) duplicates.add(name);
    seen.add(name);
  }
  return duplicates;
}

function quoteName(name: string): string {
  return JSON.stringify(name.length > 64 ? `${name.slice(0, 64)}…` : name);
}

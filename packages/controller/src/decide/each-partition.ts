// Runs a multi-partition request in order. Each partition succeeds or fails independently.

import { type Outcome, outcomeOf } from "@varve/api";
import type { MetadataImage, MetadataRecord, PartitionState, TopicImage } from "@varve/metadata";
import { ClusterError, type PartitionId, partitionKey } from "@varve/model";
import { requestPartitionsMax } from "../limits.ts";
import type { Decision } from "./decision.ts";
import { findTopic } from "./find-topic.ts";
import { changedPartition, type PartitionChange, type PartitionRules, rulesFor } from "./partition-change.ts";

export interface FoundPartition {
  readonly topic: TopicImage;
  /** The partition's name for messages: `<topic>-<partition>`. */
  readonly name: string;
  readonly state: PartitionState;
  readonly rules: PartitionRules;
}

/**
 * Decides a request about several partitions in order, with one outcome for each.
 * @param changeOf the change an item requests. A `ClusterError` fails only that item.
 * @param responseOf builds an item's response from the new state.
 * @throws {ClusterError} INVALID_REQUEST for more than `requestPartitionsMax` items.
 */
export function decideEach<Item extends { readonly id: PartitionId }, Value>(
  image: MetadataImage,
  items: readonly Item[],
  changeOf: (found: FoundPartition, item: Item) => PartitionChange,
  responseOf: (state: PartitionState, item: Item) => Value,
): Decision<readonly Outcome<Value>[]> {
  if (items.length > requestPartitionsMax) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `${items.length} partitions in one request, the limit is ${requestPartitionsMax}`,
    );
  }
  const records: MetadataRecord[] = [];
  const seen = new Set<string>();
  const response = items.map((item) =>
    outcomeOf(() => {
      const found = findPartition(image, item.id);
      const key = partitionKey(item.id);
      if (seen.has(key)) throw new ClusterError("INVALID_REQUEST", `the request names ${found.name} twice`);
      seen.add(key);
      const next = changedPartition(found.state, changeOf(found, item), found.rules);
      const { topicId, partition } = item.id;
      if (next !== undefined) records.push({ kind: "partition-change", topicId, partition, ...next });
      return responseOf(next ?? found.state, item);
    }),
  );
  return { records, response };
}

/**
 * Looks up a partition and its topic.
 * @throws {ClusterError} UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
 */
function findPartition(image: MetadataImage, { topicId, partition }: PartitionId): FoundPartition {
  const topic = findTopic(image, { topicId });
  const state = topic.partitions.get(partition);
  const name = `${topic.name}-${partition}`;
  if (state === undefined) throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `no partition ${name}`);
  return { topic, name, state, rules: rulesFor(image, topic) };
}

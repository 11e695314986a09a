// The common flow of requests that name partitions, nested in topics.

import type { Outcome, PartitionView, TopicView } from "@varve/api";
import type { Failure, PartitionId } from "@varve/model";
import { turn } from "@varve/runtime";
import type { RequestContext } from "../../../handler.ts";
import { StepCounter } from "../../../steps.ts";
import { type BatchCall, callInBatches } from "./batches.ts";
import { denied, failed, unknownTopic } from "./errors.ts";
import { checkNameCount, groupBy, mapSliced } from "./items.ts";

interface Indexed {
  readonly partitionIndex: number;
}

export interface TopicItems<Item = Indexed> {
  readonly name: string;
  readonly partitions: readonly Item[];
}

export interface FoundPartition {
  readonly id: PartitionId;
  readonly topic: TopicView;
  readonly state: PartitionView;
}

export interface PartitionOperation<Item, Entry, Value> extends BatchCall<Entry, Value> {
  /**
   * Returns a topic's authorization failure, if any, which is reported for all its partitions whether or not it
   * exists.
   */
  denialOf(topicName: string): Failure | undefined;
  /** Validates an item whose partition exists. */
  toEntry(found: FoundPartition, item: Item): Outcome<Entry>;
}

const unknownPartition = failed("UNKNOWN_TOPIC_OR_PARTITION", "the topic has no such partition");

export function topicItems(name: string, indexes: readonly number[]): TopicItems {
  return { name, partitions: indexes.map((partitionIndex) => ({ partitionIndex })) };
}

/** Merges repeated topics. For a repeated partition, the last item counts. */
export async function distinctPartitions<Item extends Indexed>(
  { clock }: RequestContext,
  topics: readonly TopicItems<Item>[],
): Promise<readonly TopicItems<Item>[]> {
  const distinct: TopicItems<Item>[] = [];
  const steps = new StepCounter();
  for (const group of groupBy(topics, ({ name }) => name)) {
    const items = new Map<number, Item>();
    for (const { partitions } of group) {
      if (steps.isDue()) await turn(clock);
      for (const item of partitions) {
        if (steps.isDue()) await turn(clock);
        items.set(item.partitionIndex, item);
      }
    }
    distinct.push({ name: group[0].name, partitions: [...items.values()] });
  }
  return distinct;
}

/** Searches all partitions of the cluster. Topics without a match are left out. */
export async function partitionsWhere(
  { api, clock }: RequestContext,
  matches: (state: PartitionView) => boolean,
): Promise<readonly TopicItems[]> {
  const topics = await mapSliced(clock, api.viewTopics(), ({ name, partitions }) => ({
    name,
    partitions: [...partitions].filter(([, state]) => matches(state)).map(([partitionIndex]) => ({ partitionIndex })),
  }));
  return topics.filter(({ partitions }) => partitions.length > 0);
}

/**
 * Runs an admin operation on each partition of a request.
 * @returns one outcome per distinct partition.
 */
export async function eachPartition<Item extends Indexed, Entry, Value>(
  context: RequestContext,
  requested: readonly TopicItems<Item>[],
  operation: PartitionOperation<Item, Entry, Value>,
): Promise<readonly TopicItems<Indexed & { readonly outcome: Outcome<Value> }>[]> {
  const { api, clock } = context;
  const topics = await distinctPartitions(context, requested);
  let unknownCount = 0;
  const entries = await mapSliced(clock, topics, ({ name, partitions }) => {
    const denial = operation.denialOf(name);
    const topic = api.viewTopic(name);
    return partitions.map((item) => {
      const state = topic?.partitions.get(item.partitionIndex);
      if (state === undefined) checkNameCount(++unknownCount, "partitions that do not exist");
      if (denial !== undefined) return denied(denial);
      if (topic === undefined) return unknownTopic;
      if (state === undefined) return unknownPartition;
      return operation.toEntry({ id: { topicId: topic.topicId, partition: item.partitionIndex }, topic, state }, item);
    });
  });
  const outcomes = await callInBatches(context, entries.flat(), operation);
  let next = 0;
  return mapSliced(clock, topics, ({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, outcome: outcomes[next++]! })),
  }));
}

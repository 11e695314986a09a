// DescribeTopicPartitions (KIP-966): topics in name order, a page of partitions at a time.

import type { TopicView } from "@varve/api";
import { internalTopicNames, type NodeId } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import type { Handler } from "../../handler.ts";
import { describedPartitionsMax } from "../../limits.ts";
import { DescribeTopicPartitions } from "../../schemas/index.ts";
import type { Response } from "../../wire/schema.ts";
import { listedTopics, partitionMetadata } from "../cluster/topic-metadata.ts";
import { authorizedOperations, topicDenial } from "../permissions.ts";
import { errorNumber } from "../values.ts";
import { missingTopic } from "./shared/errors.ts";
import { groupBy } from "./shared/items.ts";

type DescribedTopic = NonNullable<Response<typeof DescribeTopicPartitions>["topics"]>[number];

export const describeTopicPartitions: Handler<typeof DescribeTopicPartitions> = {
  schema: DescribeTopicPartitions,
  async handle({ topics: requested, cursor, responsePartitionLimit }, context) {
    const { api, clock, signal } = context;
    const wantsAll = requested.length === 0;
    const names = groupBy(wantsAll ? listedTopics(context) : requested, ({ name }) => name).map(([{ name }]) => name);
    if (cursor !== null && (cursor.partitionIndex < 0 || !(wantsAll || names.includes(cursor.topicName)))) {
      return { topics: names.map((name) => ({ name, errorCode: errorNumber("INVALID_REQUEST") })) };
    }
    const reachable = new Set((await api.describeCluster(signal)).brokers.map(({ id }) => id));
    const slicer = new TimeSlicer(clock);
    const topics: DescribedTopic[] = [];
    let remaining = Math.max(1, Math.min(responsePartitionLimit, describedPartitionsMax));
    for (const name of names.filter((name) => cursor === null || name >= cursor.topicName).sort()) {
      if (slicer.shouldYield) await slicer.yieldNow();
      if (remaining === 0) return { topics, nextCursor: { topicName: name, partitionIndex: 0 } };
      const denial = wantsAll ? undefined : topicDenial(context, "describe", { name });
      const topic = api.viewTopic(name);
      if (topic === undefined || denial !== undefined) {
        if (!wantsAll) topics.push({ name, errorCode: errorNumber((denial ?? missingTopic(name).failure).code) });
        continue;
      }
      const { size } = topic.partitions;
      const start = name === cursor?.topicName ? Math.min(cursor.partitionIndex, size) : 0;
      const end = Math.min(size, start + remaining);
      topics.push({
        ...describeRange(topic, start, end, reachable),
        topicAuthorizedOperations: authorizedOperations(context, { type: "topic", name }),
      });
      if (end < size) return { topics, nextCursor: { topicName: name, partitionIndex: end } };
      remaining -= end - start;
    }
    return { topics };
  },
};

function describeRange(
  { name, topicId, partitions }: TopicView,
  start: number,
  end: number,
  reachable: ReadonlySet<NodeId>,
): DescribedTopic {
  return {
    name,
    topicId,
    isInternal: internalTopicNames.includes(name),
    partitions: Array.from({ length: end - start }, (_, at) => {
      const state = partitions.get(start + at)!;
      return {
        ...partitionMetadata({ partition: start + at, ...state }, reachable),
        // Unlike in Metadata, a missing leader is not an error.
        errorCode: 0,
        eligibleLeaderReplicas: state.eligibleReplicas,
        lastKnownElr: [],
      };
    }),
  };
}

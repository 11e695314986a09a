// DescribeShareGroupOffsets: each partition's first unfinished offset, and its depth as the lag (KIP-1226).

import type { Outcome, QueueDescription, QueuePartitionStatus } from "@varve/api";
import type { Handler } from "../../handler.ts";
import { DescribeShareGroupOffsets } from "../../schemas/index.ts";
import { forEachInSteps, mapInSteps, mapTopics } from "../../steps.ts";
import type { Request, Response } from "../../wire/schema.ts";
import { denied, itemErrors } from "../admin/shared/errors.ts";
import { eachGroup } from "../groups/each-group.ts";
import { errorOf, failedWith } from "../groups/errors.ts";
import { topicDenial } from "../permissions.ts";
import { attempt } from "../values.ts";

type WantedTopics = NonNullable<Request<typeof DescribeShareGroupOffsets>["groups"][number]["topics"]>;
type GroupResult = NonNullable<Response<typeof DescribeShareGroupOffsets>["groups"]>[number];

const noOffset = { startOffset: -1, leaderEpoch: -1, lag: -1 };

export const describeShareGroupOffsets: Handler<typeof DescribeShareGroupOffsets> = {
  schema: DescribeShareGroupOffsets,
  async handle(request, context) {
    const wanted = new Map<string, WantedTopics | null>();
    await forEachInSteps(context.clock, request.groups, ({ groupId, topics }) => wanted.set(groupId, topics));
    const partitionErrorOf = itemErrors();

    function fieldsOf(status: Outcome<QueuePartitionStatus> | undefined) {
      if (status === undefined || failedWith(status, "GROUP_ID_NOT_FOUND")) return noOffset;
      if (status.kind === "failed") return { ...noOffset, ...partitionErrorOf(status) };
      return { ...noOffset, startOffset: status.value.startOffset, lag: status.value.depth };
    }

    const groups = await eachGroup(wanted.keys(), context, async (groupId): Promise<GroupResult> => {
      const outcome = await attempt(() => context.queues.describeQueue(groupId, context.signal));
      // As in Kafka, an unknown group has no offsets.
      if (outcome.kind === "failed" && !failedWith(outcome, "GROUP_ID_NOT_FOUND"))
        return { groupId, ...errorOf(outcome) };
      const known = outcome.kind === "ok" ? outcome.value.partitions : [];
      const statuses = new Map(known.map(({ topicName, id, status }) => [`${topicName}/${id.partition}`, status]));
      const checked = await mapInSteps(context.clock, wanted.get(groupId) ?? topicsOf(known), (topic) => ({
        ...topic,
        denial: topicDenial(context, "describe", { name: topic.topicName }),
      }));
      const topics = await mapTopics(
        context.clock,
        checked,
        ({ partitions }) => partitions,
        (partitionIndex, { topicName, denial }) => ({
          partitionIndex,
          ...fieldsOf(denial ? denied(denial) : statuses.get(`${topicName}/${partitionIndex}`)),
        }),
        ({ topicName }, partitions) => ({
          topicName,
          topicId: context.api.findTopic({ name: topicName })?.topicId,
          partitions,
        }),
      );
      return { groupId, topics };
    });
    return { groups };
  },
};

function topicsOf(known: QueueDescription["partitions"]): WantedTopics {
  return [...Map.groupBy(known, ({ topicName }) => topicName)].map(([topicName, ofTopic]) => ({
    topicName,
    partitions: ofTopic.map(({ id }) => id.partition),
  }));
}
